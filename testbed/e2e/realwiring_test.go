//go:build e2e && real

package e2e

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// wired is a cluster on real corosync whose nodes can be drained, and have a guest and a BMC each.
type wired struct {
	*drainCluster

	bmcs     map[string]*bed.BMC
	password string
}

func newWired(t *testing.T, size int) *wired {
	t.Helper()
	setup := drainSetup{nodes: nodes(size), inHA: map[string]string{}}
	for i, node := range setup.nodes {
		setup.inHA[fmt.Sprintf("vm:%d", 101+i)] = node
	}
	bare := bootReal(t, bed.Real{Nodes: setup.nodes, Prepare: installPvesh}, "fencing: hardware")
	c := &wired{drainCluster: setup.applyTo(bare), bmcs: map[string]*bed.BMC{}, password: newPassword()}
	for _, node := range setup.nodes {
		var err error
		c.bmcs[node], err = c.AddBMC(node, c.password)
		require.NoError(t, err)
	}
	c.wireCorrectly()
	c.awaitRefreshes()
	return c
}

func (c *wired) wireCorrectly() { c.write(store.FenceFile, device("ipmi", c.password, c.bmcs)) }

// swap gives two nodes each other's address.
func (c *wired) swap(first, second string) {
	swapped := maps.Clone(c.bmcs)
	swapped[first], swapped[second] = c.bmcs[second], c.bmcs[first]
	c.write(store.FenceFile, device("ipmi", c.password, swapped))
	c.awaitRefreshes()
}

// trust vouches for the wiring, and waits until the master has read that.
func (c *wired) trust() {
	c.trustDevices()
	c.awaitRefreshes()
}

// powerOffs counts the orders to switch off that have reached the BMCs.
func (c *wired) powerOffs() map[string]int {
	offs := map[string]int{}
	for node, bmc := range c.bmcs {
		if n := bmc.Offs.Load(); n > 0 {
			offs[node] = int(n)
		}
	}
	return offs
}

// report returns the output of ha-manager in one line, whatever its exit status is.
func (c *wired) report(node, line string) string {
	out, err := c.manager(node, line)
	c.t.Logf("%s: ha-manager %s\n%s", node, line, out)
	return strings.Join(strings.Fields(fmt.Sprint(out, err)), " ")
}

func (c *wired) requireSuspended(node string) {
	c.t.Helper()
	require.Contains(c.t, c.report(node, "doctor"), "warning fence-suspended")
	require.NotContains(c.t, c.report(node, "fence status --output-format json"), `"proof":"device"`)
}

func (c *wired) requireNotifiedOfWiring() {
	c.t.Helper()
	mail, err := os.ReadFile(c.Shared("notified"))
	require.NoError(c.t, err)
	require.Contains(c.t, string(mail), "may be wired to the wrong node")
}

func TestRealSwappedBMCs(t *testing.T) {
	t.Parallel()
	// With three nodes, the wrong power-off costs the quorum. With five, the master could go on and start the guests twice.
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprintf("%d nodes", size), func(t *testing.T) {
			t.Parallel()
			c := newWired(t, size)
			master, lost, victim := c.master(), c.pick(false, 0), c.pick(false, 1)
			c.swap(lost, victim)
			c.trust()
			guests, cut := c.guestsOn(lost), time.Now()
			require.NoError(t, c.Cut(lost))
			started, _ := c.restarted(guests, lost, cut)
			reset := c.Node(lost).WatchdogFired()
			require.True(t, reset.After(cut) && started.After(reset), "reset at %v, started at %v", reset, started)
			c.measured("the guests of the lost node ran after %.0f s", started.Sub(cut).Seconds())
			c.eventually("the power of the wrong node", func() (bool, error) { return c.Node(victim).On(), nil })
			c.settle()
			require.Equal(t, map[string]int{victim: 1}, c.powerOffs())
			c.spared(cut, lost, victim)
			c.requireSuspended(master)
			require.Contains(t, c.report(master, "history "+victim), "was told to power off "+lost)
			c.requireNotifiedOfWiring()
		})
	}
	t.Run("the master hits itself", func(t *testing.T) {
		t.Parallel()
		c := newWired(t, 3)
		master, lost, third := c.master(), c.pick(false, 0), c.pick(false, 1)
		c.write(store.FenceOptionsFile, "boot-delay: 0\n")
		c.swap(lost, master)
		c.trust()
		guests, cut := c.guestsOn(lost), time.Now()
		require.NoError(t, c.Cut(lost))
		require.NoError(t, c.Node(third).WaitOff(lab.Patience()), "it has no quorum")
		c.requireNotifiedOfWiring()
		booted := make(chan error, 1) // a boot waits for the quorum
		go func() { booted <- c.Boot(master) }()
		require.NoError(t, c.Boot(third))
		require.NoError(t, <-booted)
		c.restarted(guests, lost, cut)
		c.settle()
		require.Equal(t, map[string]int{master: 1}, c.powerOffs())
		c.requireSuspended(third)
	})
}

func TestRealFenceDrill(t *testing.T) {
	t.Parallel()
	c := newWired(t, 3)
	began := time.Now()
	c.swap("n2", "n3")
	c.succeeds("n1", "fence device test ipmi")
	require.Contains(t, c.report("n1", "fence drill n2 --yes"), "n2 is not drained")
	c.succeeds("n1", "node drain n2")
	require.Contains(t, c.report("n2", "fence drill n2 --yes"), "must run on another node")

	require.Contains(t, c.report("n1", "fence drill n2 --yes"), "FAILED: device 'ipmi' of n3 reported 'off' when n2 was shut down")
	require.True(t, c.Node("n2").On())
	c.requireSuspended("n3")
	require.Contains(t, c.report("n1", "fence device clear ipmi"), "still has the settings")

	c.wireCorrectly()
	c.succeeds("n1", "fence device clear ipmi")
	c.awaitDrillable()
	require.Contains(t, c.succeeds("n1", "fence drill n2 --yes"), "Device 'ipmi' is proven for n2")
	require.Equal(t, 1, strings.Count(c.report("n3", "fence status"), "wiring proven on"))
	require.Empty(t, c.powerOffs())

	c.awaitDrillable()
	c.succeeds("n1", "fence drill n2 --yes --device ipmi --switch-off")
	require.Equal(t, map[string]int{"n2": 1}, c.powerOffs())
	c.succeeds("n1", "node return n2")
	require.Contains(t, c.report("n1", "history n2"), "switched off by its fence device")
	c.requireRestored()
	c.spared(began, "n2")

	c.succeeds("n1", "fence device connect ipmi n2 ipport=6299")
	require.NotContains(t, c.report("n3", "fence status"), "wiring proven on")
}

func (c *wired) awaitDrillable() {
	c.awaitOutput("n1", `"blockers":[]`, "ha-manager", "fence", "drill", "n2", "--dry-run", "--output-format", "json")
}

func TestRealDevicesAreMonitored(t *testing.T) {
	t.Parallel()
	c := newWired(t, 3)
	c.run("n2", "mv", "/usr/sbin/fence_ipmilan", "/root") // before its first check, which is not repeated soon if it passes
	c.trust()
	c.awaitOutput("n1", "does not work from n2", "ha-manager", "doctor")
	require.Contains(t, c.report("n1", "fence test n3"), "ipmi n3 from n2: FAILED")
	require.NotContains(t, c.report("n1", "simulate --fail n3"), "by fence device")

	c.run("n2", "mv", "/root/fence_ipmilan", "/usr/sbin")
	c.succeeds("n1", "fence device test ipmi")
	require.NotContains(t, c.report("n1", "doctor"), "fence-failing")
	require.Contains(t, c.report("n1", "simulate --fail n3"), "by fence device")

	c.write(store.FenceFile, device("ipmi", "wrong", c.bmcs))
	require.Contains(t, c.report("n1", "fence device test ipmi"), "not checked from n3")
	require.Contains(t, c.report("n3", "doctor"), "warning fence-failing")
	require.Empty(t, c.powerOffs())
}

func TestRealTestSuspendsASwappedDevice(t *testing.T) {
	t.Parallel()
	c := newWired(t, 3)
	c.succeeds("n1", "node drain n3")
	c.write(store.FenceOptionsFile, "power-on: 0\n")
	c.Node("n3").PowerCut()
	require.NotContains(t, c.report("n1", "fence test n3"), "is suspended", "n3 is still shown as online")
	require.NotContains(t, c.report("n1", "fence status"), "suspended")
	c.swap("n2", "n3")
	require.Contains(t, c.report("n1", "fence test n2"), "Fence device 'ipmi' is suspended")
	c.requireSuspended("n2")
}
