//go:build e2e && real

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// These tests measure how long the daemons take to go to work. make e2e-corosync runs them only if
// they are named.

// fromVariable is the environment variable with the directory of an earlier release's commands.
const fromVariable = "PVEHA_E2E_FROM"

// TestTimeToBoot measures from the power-on of a whole cluster until its last guest runs.
// The time since quorum leaves out the boot itself, which depends most on the machine.
func TestTimeToBoot(t *testing.T) {
	t.Parallel()
	const dark = 20 * time.Second
	for size, setup := range map[string]bed.Real{"three nodes": {Nodes: names}, "two and a QDevice": twoWithQDevice} {
		for cause, down := range map[string]func(*cluster){
			"power cut": func(c *cluster) { blackOut(c.Nodes()...) },
			"shutdown":  (*cluster).powerOff,
		} {
			t.Run(size+"/"+cause, func(t *testing.T) {
				t.Parallel()
				c := newReal(t, setup)
				for range 3 {
					c.awaitProtected(c.guests...)
					began := time.Now()
					down(c)
					time.Sleep(dark)
					for _, n := range c.Nodes() {
						if cause == "shutdown" && n.WatchdogFired().After(began) {
							t.Logf("the shutdown of %s has left its watchdog running", n.Name)
						}
					}
					c.measureBoot()
				}
			})
		}
	}
}

// powerOff shuts all nodes down at the same time, as a UPS does.
func (c *cluster) powerOff() {
	for _, n := range c.Nodes() {
		c.powerOffSoon(n.Name)
	}
	for _, n := range c.Nodes() {
		require.NoError(c.t, n.WaitOff(lab.Patience()))
	}
}

// powerOffSoon orders a shutdown. The answer to a plain poweroff may be lost.
func (c *cluster) powerOffSoon(node string) {
	c.run(node, "systemd-run", "--on-active=2", "--timer-property=AccuracySec=10ms", "systemctl", "poweroff")
}

func (c *cluster) measureBoot() {
	on := time.Now()
	require.NoError(c.t, c.PowerOn())
	var starts, quorate []time.Time
	for _, guest := range c.guests {
		starts = append(starts, c.runs(guest+" runs", guest, on, func(string) bool { return true }))
	}
	for _, n := range c.Nodes() {
		c.eventually("quorum of "+n.Name, func() (bool, error) {
			at, err := n.Said("pmxcfs", "node has quorum", on)
			quorate = append(quorate, at)
			return !at.IsZero(), err
		})
	}
	last := slices.MaxFunc(starts, time.Time.Compare)
	c.measured("%.1f s, %.1f s after the last node had quorum", last.Sub(on).Seconds(), last.Sub(slices.MaxFunc(quorate, time.Time.Compare)).Seconds())
	c.settle()
	c.awaitRefreshes()
	c.spared(on)
}

// TestTimeToUpgrade measures a rolling upgrade of three nodes with a guest each. The node that
// is master at the beginning comes first, second or last.
func TestTimeToUpgrade(t *testing.T) {
	t.Parallel()
	from := os.Getenv(fromVariable)
	if from == "" {
		t.Skip(fromVariable + " must name the directory with the commands to upgrade from")
	}
	for turn := range 3 {
		t.Run(strconv.Itoa(turn+1), func(t *testing.T) {
			t.Parallel()
			c := newReal(t, bed.Real{Nodes: names, Programs: from})
			c.awaitProtected(c.guests...)
			began, before := time.Now(), c.starts()
			var total time.Duration
			var steps []string
			for _, node := range slices.Insert([]string{c.pick(false, 0), c.pick(false, 1)}, turn, c.master()) {
				role := map[bool]string{false: "node", true: "master"}[node == c.master()]
				took := c.upgrade(c.Node(node))
				total, steps = total+took, append(steps, fmt.Sprintf("%s %.1f", role, took.Seconds()))
			}
			c.measured("%.1f s: %s", total.Seconds(), strings.Join(steps, ", "))
			c.settle()
			c.spared(began)
			require.Equal(t, before, c.starts(), "a guest was started again")
		})
	}
}

// upgrade gives a node the commands under test, and restarts its daemons as the package does:
// packaging/switchover, halt and Recover. The multiplexer runs on. It returns the time from the
// first stop until the services of the node are started and protected again.
func (c *cluster) upgrade(n *bed.Node) time.Duration {
	guests := c.guestsOn(n.Name)
	require.NoError(c.t, n.Install(os.Getenv(binVariable)))
	began := time.Now()
	c.run(n.Name, "systemctl", "stop", "pve-ha-lrm")
	c.run(n.Name, "systemctl", "stop", "pve-ha-crm")
	c.run(n.Name, "systemctl", "start", "pve-ha-crm")
	c.run(n.Name, "systemctl", "start", "pve-ha-lrm")
	// The last status of the old LRM has the mode restart.
	c.eventually("an active LRM on "+n.Name, func() (bool, error) {
		status, err := bed.LRMStatus(n.Files(), n.Name)
		return err == nil && status.Mode == ha.ModeActive && status.State == ha.LRMActive, err
	})
	c.awaitProtected(guests...)
	return time.Since(began)
}
