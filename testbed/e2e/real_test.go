//go:build e2e && real

package e2e

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
	"pveha/watchdogmux/wdconfig"
)

// pmxcfsVariable is the environment variable with the program pmxcfs.
const pmxcfsVariable = "PVEHA_PMXCFS"

func init() {
	lab.Target, lab.Variables = "real PMXCFS=path", append(lab.Variables, pmxcfsVariable)
	lab.AtOnce = 8 // these tests mostly wait
	furnish := lab.Furnish
	lab.Furnish = func(machine *bed.Layer) error {
		return errors.Join(furnish(machine), machine.Pmxcfs(os.Getenv(pmxcfsVariable)), machine.RepairMembers())
	}
}

var (
	fastProfile = map[string]string{wdconfig.File: wdconfig.Profile + "=fast\n"}
	// shortToken are the settings of corosync that docs/design/watchdog.md gives for that profile.
	shortToken = []string{"token: 1000", "token_coefficient: 0"}

	twoWithQDevice = bed.Real{Nodes: nodes(2), QDevice: true}
)

func nodes(count int) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprintf("n%d", i+1))
	}
	return all
}

func bootReal(t *testing.T, setup bed.Real, datacenter ...string) *cluster {
	t.Helper()
	inner, err := lab.BootReal(t.Name(), setup, t.Logf)
	require.NoError(t, err)
	return adopt(t, inner, datacenter...)
}

// newReal boots a cluster with a guest on every node.
func newReal(t *testing.T, setup bed.Real) *cluster {
	t.Helper()
	c := bootReal(t, setup)
	c.populate()
	return c
}

// newRealFenced boots three nodes that fence with their BMCs, with the default delay.
func newRealFenced(t *testing.T) *fenced {
	t.Helper()
	return withDevices(bootReal(t, bed.Real{Nodes: names}, "fencing: hardware"), leaveOff, oneBMC)
}

// guestsOn returns the guests that run on a node.
func (c *cluster) guestsOn(node string) []string {
	return slices.DeleteFunc(slices.Clone(c.guests), func(guest string) bool { return c.place(guest) != node })
}

// populate adds a guest to every node that has none, so that each has an active watchdog.
func (c *cluster) populate() {
	for _, n := range c.Nodes() {
		if len(c.guestsOn(n.Name)) == 0 {
			c.add(fmt.Sprintf("vm:%d", 1000+len(c.guests)), n.Name)
			time.Sleep(1400 * time.Millisecond) // or all LRMs have their rounds in the same second
		}
	}
	c.settle()
	c.awaitRefreshes()
}

// awaitProtected waits until guests are started, and recorded as under their node's watchdog.
func (c *cluster) awaitProtected(guests ...string) {
	c.awaitStatus("guarded services", func(s *ha.ManagerStatus) bool {
		return !slices.ContainsFunc(guests, func(guest string) bool {
			return !s.IsProtected(ha.SID(guest)) || s.ServiceStatus[ha.SID(guest)].State != ha.Started
		})
	})
}

// blackOut cuts the power of nodes at the same time.
func blackOut(nodes ...*bed.Node) {
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(n.PowerCut)
	}
	all.Wait()
}

// revive boots those of the nodes that are off, and gives them guests.
func (c *cluster) revive(nodes ...string) {
	for _, node := range nodes {
		require.NoError(c.t, c.Boot(node))
	}
	c.settle()
	c.populate()
}

// pick returns the master, or in turn one of the other nodes.
func (c *cluster) pick(master bool, turn int) string {
	name := c.master()
	if master {
		return name
	}
	others := slices.DeleteFunc(slices.Clone(c.Nodes()), func(n *bed.Node) bool { return n.Name == name })
	return others[turn%len(others)].Name
}

// restarted waits until guests of a node run elsewhere. It returns when the first and the
// last of them started.
func (c *cluster) restarted(guests []string, node string, since time.Time) (first, last time.Time) {
	var starts []time.Time
	for _, guest := range guests {
		starts = append(starts, c.elsewhere(guest, node, since))
	}
	c.judge()
	return slices.MinFunc(starts, time.Time.Compare), slices.MaxFunc(starts, time.Time.Compare)
}

// spared checks that no node but the victims has lost its power since then.
func (c *cluster) spared(since time.Time, victims ...string) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		if !slices.Contains(victims, n.Name) {
			require.True(c.t, n.On() && n.WatchdogFired().Before(since), "%s stayed connected, and was reset or switched off", n.Name)
		}
	}
}

// measured logs a figure, with the load of the machine.
func (c *cluster) measured(format string, args ...any) {
	c.t.Helper()
	load, err := os.ReadFile("/proc/loadavg")
	require.NoError(c.t, err)
	c.t.Logf("MEASURED %s: %s (load %s)", c.t.Name(), fmt.Sprintf(format, args...), strings.Fields(string(load))[0])
}

// recovery is longer than the master needs to count a node as online again after an
// outage, or to begin fencing it.
const recovery = 25 * time.Second

// outage cuts a node off for a while, and reports whether it has survived that. Either
// way, the cluster is whole again afterwards.
func (c *cluster) outage(node string, length time.Duration) (survived bool) {
	n, cut := c.Node(node), time.Now().Add(time.Second)
	require.NoError(c.t, n.Drop(bed.Everything, cut))
	require.NoError(c.t, n.Pass(cut.Add(length)))
	// A watchdog that has expired resets the node only after the timeout of its device.
	time.Sleep(recovery)
	c.eventually("the fate of "+node, func() (bool, error) {
		c.spared(cut, node)
		expired, err := n.Said("watchdog-mux", "watchdog expired", cut)
		return !n.On() || expired.IsZero(), errors.Join(err, c.disorder())
	})
	survived = n.On()
	c.measured("%s cut off for %s, survived: %t", node, length.Round(100*time.Millisecond), survived)
	if !survived {
		c.revive(node)
	}
	c.spared(cut, node)
	c.judge()
	return survived
}
