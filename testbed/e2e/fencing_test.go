//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
	"pveha/watchdogmux/wdconfig"
)

// fenced is a cluster with a BMC for each node, and Debian's fence_ipmilan to use them.
type fenced struct {
	*cluster
	bmcs     map[string]*bed.BMC
	password string
}

// leaveOff is the content of fence-options.cfg for most tests.
const leaveOff = "power-on: 0\n"

// newFenced boots such a cluster with the guests of spread. devices returns fence.cfg.
func newFenced(t testing.TB, mode, options string, devices func(*fenced) string) *fenced {
	t.Helper()
	return withDevices(bootCluster(t, "fencing: "+mode), options, devices)
}

// withDevices gives three nodes without guests their BMCs, and the guests of spread.
func withDevices(bare *cluster, options string, devices func(*fenced) string) *fenced {
	t := bare.t
	t.Helper()
	c := &fenced{cluster: bare, password: newPassword()}
	c.bmcs = c.addBMCs()
	require.NoError(t, c.Node("n1").Files().Write(store.FenceFile, []byte(devices(c))))
	require.NoError(t, c.Node("n1").Files().Write(store.FenceOptionsFile, []byte(options)))
	c.start(spread)
	c.trustDevices()
	c.awaitRefreshes()
	t.Cleanup(c.requireNoPassword)
	return c
}

// trustDevices vouches for all devices in fence.cfg, which saves their drills.
func (c *cluster) trustDevices() {
	c.t.Helper()
	devices, err := hacfg.ParseFenceStrictly("", []byte(c.run("n1", "cat", "/etc/pve/"+store.FenceFile)))
	require.NoError(c.t, err)
	for name := range devices.Devices {
		c.run("n1", "ha-manager", "fence", "device", "trust", name, "--yes")
	}
}

func (c *fenced) addBMCs() map[string]*bed.BMC {
	bmcs := map[string]*bed.BMC{}
	for _, node := range names {
		var err error
		bmcs[node], err = c.AddBMC(node, c.password)
		require.NoError(c.t, err)
	}
	return bmcs
}

// device returns the lines of fence.cfg for a device.
func device(name, password string, bmcs map[string]*bed.BMC) string {
	text := fmt.Sprintf("device %s fence_ipmilan ip=%s lanplus cipher=3 username=%s password='%s' hexadecimal_kg=%s\n",
		name, bed.BMCAddress, bed.BMCUser, password, bed.BMCKey)
	for node, bmc := range bmcs {
		text += fmt.Sprintf("connect %s node=%s ipport=%d\n", name, node, bmc.Port)
	}
	return text
}

func oneBMC(c *fenced) string { return device("ipmi", c.password, c.bmcs) }

// awaitRefreshes waits until the master has refreshed its lock in two full rounds. By then
// every CRM has seen all nodes keep their locks.
func (c *cluster) awaitRefreshes() {
	first, err := c.status()
	require.NoError(c.t, err)
	c.eventually("two rounds of the master", func() (bool, error) {
		status, err := c.status()
		return err == nil && status.Timestamp > first.Timestamp+10, err
	})
}

// crmSaid returns when any CRM first logged a text, or zero.
func (c *cluster) crmSaid(text string) (first time.Time) {
	for _, n := range c.Nodes() {
		at, err := n.Said("pve-ha-crm", text, time.Time{})
		require.NoError(c.t, err)
		if first.IsZero() || !at.IsZero() && at.Before(first) {
			first = at
		}
	}
	return first
}

func (c *cluster) awaitCRM(format string, args ...any) time.Time {
	c.t.Helper()
	text := fmt.Sprintf(format, args...)
	c.eventually("a CRM logs "+text, func() (bool, error) { return !c.crmSaid(text).IsZero(), nil })
	return c.crmSaid(text)
}

// recovers lets a node fail, and checks that its VM runs elsewhere with the given fencing method. It
// returns how long that took.
func (c *cluster) recovers(node string, fail func(*cluster, string) error, method fence.Method) time.Duration {
	c.t.Helper()
	failed := time.Now()
	require.NoError(c.t, fail(c, node))
	took := c.elsewhere(guestOn(node), node, failed).Sub(failed)
	c.t.Logf("MEASURED failure to restart elsewhere, by %s: %.1f s", method, took.Seconds())
	c.awaitCRM("fencing: acknowledged - got agent lock for node '%s'", node)
	for _, early := range []fence.Method{fence.ByDevice, fence.BySelfFencing} {
		said := c.crmSaid(fmt.Sprintf("took the lock of node '%s' before it expired (by %s)", node, early.Name()))
		require.Equal(c.t, early == method, !said.IsZero(), "proof by %s", early)
	}
	c.judge()
	c.showsFailover(node, method)
	return took
}

// The ways in which a node fails, beside (*cluster).Cut.

func losePower(c *cluster, node string) error {
	c.Node(node).PowerCut()
	return nil
}

func hang(c *cluster, node string) error { return c.Node(node).Hang() }

// partition cuts only corosync, so both sides still reach every BMC.
func partition(c *cluster, node string) error { return c.Files.Partition(node) }

func TestDeviceFences(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		fail   func(*cluster, string) error
		master bool
		offs   int32 // commands to switch off
	}{
		"power cut":        {losePower, false, 0},
		"network cut":      {(*cluster).Cut, false, 1},
		"kernel hang":      {hang, false, 1},
		"master partition": {partition, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newFenced(t, "hardware", leaveOff, oneBMC)
			node := c.victim(test.master)
			c.recovers(node, test.fail, fence.ByDevice)
			c.settle()
			if test.master {
				c.historyShows(c.master(), node, "takeover "+node+" (device)")
			}
			require.Equal(t, test.offs, c.bmcs[node].Offs.Load())
			for _, name := range names {
				require.Equal(t, name != node, c.Node(name).On(), name)
				require.True(t, name == node || c.bmcs[name].Offs.Load() == 0, "%s got an 'off'", name)
			}

			require.NoError(t, c.Mend(node))
			require.NoError(t, c.Boot(node))
			c.connectSSH() // only the others have seen what the device did
			c.showsDown(node, []history.Cause{history.CauseUnknown, timeline.CauseDevice}[test.offs])
		})
	}
}

func TestDeviceSwitchesOn(t *testing.T) {
	t.Parallel()
	c := newFenced(t, "hardware", "", oneBMC)
	master, node := c.master(), c.victim(false)
	require.Empty(t, c.run(master, "ha-manager", "lint"))
	require.Equal(t, "ipmi: on\n", c.run(master, "sh", "-c", "ha-manager fence test "+node+" 2>/dev/null"))
	require.Zero(t, c.bmcs[node].Offs.Load())
	require.Contains(t, c.run(master, "ha-manager", "fence", "status"), "every node can use devices as master")
	require.Contains(t, c.run(master, "ha-manager", "explain", guestOn(node)), "fenced by fence device after 23 s (106 s if the devices fail)")
	require.Contains(t, c.run(master, "ha-manager", "simulate", "--fail", node), "fenced by fence device after 23 s")

	c.recovers(node, losePower, fence.ByDevice)
	c.eventually("the result in the status", func() (bool, error) {
		status, err := c.status()
		return err == nil && status.Fencing[node].Step == ha.FenceOnAgain, err
	})
	c.settle()
	require.True(t, c.Node(node).On())
	t.Log(c.run(master, "ha-manager", "fence", "status"))
}

// A device that fails proves nothing. The guests wait until the watchdog has reset their node.
func TestDeviceFails(t *testing.T) {
	t.Parallel()
	for name, devices := range map[string]func(*fenced) string{
		"unreachable": func(c *fenced) string {
			for _, bmc := range c.bmcs {
				require.NoError(c.t, bmc.Unplug())
			}
			return oneBMC(c)
		},
		"does nothing":   func(c *fenced) string { return device("ipmi", c.password, ignoring(c.bmcs)) },
		"wrong password": func(c *fenced) string { return device("ipmi", c.password+"x", c.bmcs) },
		"one of two parts": func(c *fenced) string {
			return device("ipmi:1", c.password, c.bmcs) + device("ipmi:2", c.password+"x", c.addBMCs())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// A retry would find the node off once its watchdog has cut the power.
			c := newFenced(t, "hardware", leaveOff+"retries: 0\ntimeout: 15\n", devices)
			node, cut := c.victim(false), time.Now()
			took := c.recovers(node, (*cluster).Cut, fence.BySelfFencing)
			require.True(t, c.wasReset(node, cut).Before(cut.Add(took)), "the node was dead before")
			c.awaitCRM("fencing: device 'ipmi' of node '%s' failed", node)
			c.settle()
			t.Log(c.run(c.master(), "ha-manager", "fence", "status"))
		})
	}
}

func ignoring(bmcs map[string]*bed.BMC) map[string]*bed.BMC {
	for _, bmc := range bmcs {
		bmc.Ignores.Store(true)
	}
	return bmcs
}

func TestDeviceOfNextPriority(t *testing.T) {
	t.Parallel()
	c := newFenced(t, "hardware", leaveOff, func(c *fenced) string { return device("first", c.password+"x", c.addBMCs()) + oneBMC(c) })
	node := c.victim(false)
	c.recovers(node, hang, fence.ByDevice)
	require.True(t, c.awaitCRM("device 'first' of node '%s' failed", node).Before(c.awaitCRM("device 'ipmi' confirms")))
	c.settle()
}

func TestDeviceAndLock(t *testing.T) {
	t.Parallel()
	c := newFenced(t, "both", leaveOff, oneBMC)
	c.recovers(c.victim(false), hang, fence.ByBoth)
	require.True(t, c.awaitCRM("device 'ipmi' confirms").Before(c.awaitCRM("fencing: acknowledged")))
	c.settle()
}

// beingFenced returns a cluster whose master has told the BMC of a node to switch it off.
// The node still runs its guests.
func beingFenced(t *testing.T) (c *fenced, node string) {
	c = newFenced(t, "hardware", leaveOff, oneBMC)
	node = c.victim(false)
	c.bmcs[node].Ignores.Store(true)
	require.NoError(t, c.Cut(node))
	c.eventually("the command to switch off", func() (bool, error) { return c.bmcs[node].Offs.Load() > 0, nil })
	return c, node
}

func TestDeviceNodeComesBack(t *testing.T) {
	t.Parallel()
	c, node := beingFenced(t)
	require.Contains(t, c.run(c.master(), "ha-manager", "status"), "fence "+node+" (device 'ipmi': ")
	require.NoError(t, c.Mend(node))
	cut := time.Now()
	started := c.elsewhere(guestOn(node), node, cut)
	require.True(t, c.wasReset(node, cut).Before(started), "the node was dead before")
	c.settle()
	require.NoError(t, c.Boot(node))
	c.connectSSH()
	c.showsDown(node, timeline.CauseWatchdog) // and not the device, which did nothing
}

// The master's node boots again, so that there is quorum for the next master.
func TestDeviceMasterDies(t *testing.T) {
	t.Parallel()
	c, node := beingFenced(t)
	master, died := c.master(), time.Now()
	c.Node(master).PowerCut()
	c.bmcs[node].Ignores.Store(false)
	require.NoError(t, c.Boot(master))
	c.elsewhere(guestOn(node), node, died)
	require.False(t, c.Node(node).On())
	c.settle()
}

// newProfiled boots a cluster without devices whose nodes have a watchdog profile.
func newProfiled(t testing.TB, profile string) *cluster {
	c := bootCluster(t)
	for _, n := range c.Nodes() {
		require.NoError(t, os.WriteFile(n.Disk(wdconfig.File), []byte(wdconfig.Profile+"="+profile+"\n"), 0o644))
		c.run(n.Name, "systemctl", "restart", "watchdog-mux") // it has no clients yet
	}
	c.start(spread)
	c.awaitRefreshes()
	return c
}

// This test runs alone: a machine that is busy with other clusters would reset such nodes.
func TestFastProfile(t *testing.T) {
	c := newProfiled(t, "fast")
	node, cut := c.master(), time.Now()
	status, err := c.status()
	require.NoError(t, err)
	require.Equal(t, ha.Timeouts{Client: 29, Device: 5}, status.PublishedTimeouts(), "what three nodes with the defaults of corosync allow")
	took := c.recovers(node, (*cluster).Cut, fence.BySelfFencing)
	require.True(t, c.wasReset(node, cut).Before(cut.Add(took)), "the node was dead before")
	c.settle()
	for _, n := range c.Nodes() {
		require.Equal(t, n.Name != node, n.On(), n.Name)
	}
}
