//go:build e2e && real

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// ordinaryEvent is an event of docs/design/availability.md. Each node has one guest, and n1 is the master.
type ordinaryEvent struct {
	name          string // as in testbed/storm/availability
	pair          bool   // two nodes with a QDevice, instead of three nodes
	isolationStop bool
	play          func(*attended)
	resets        int // at most
	confirmations int // at most
}

var ordinaryEvents = []ordinaryEvent{
	{name: "power-cut", play: func(c *attended) { c.unplug("n3") }},
	{name: "power-cut-of-master", play: func(c *attended) { c.unplug("n1") }},
	{name: "power-off", play: func(c *attended) {
		c.powerOffSoon("n3")
		require.NoError(c.t, c.Node("n3").WaitOff(lab.Patience()))
		c.mark("off")
	}},
	{name: "blackout-one-lost", play: func(c *attended) {
		c.unplug("n1", "n2", "n3")
		c.attendFor(20 * time.Second)
		c.powerOn("n1", "n2")
	}},
	{name: "pair-blackout-one-lost", pair: true, confirmations: 1, play: func(c *attended) {
		c.unplug("n1", "n2")
		c.attendFor(20 * time.Second)
		c.powerOn("n1")
	}},
	{name: "pair-survivor-reboots", pair: true, play: func(c *attended) {
		c.loseForGood("n2")
		c.beginReboot("n1")
	}},
	{name: "pair-survivor-loses-qdevice", pair: true, resets: 1, play: func(c *attended) {
		c.loseForGood("n2")
		c.disconnect("n1", 1, 100*time.Second, 0)
	}},
	{name: "expected-1-of-three", resets: 1, confirmations: 2, play: func(c *attended) {
		c.unplug("n2", "n3")
		c.expectOneVoteAfterReset("n1")
	}},
	{name: "expected-1-after-a-fence", resets: 1, confirmations: 1, play: func(c *attended) {
		c.loseForGood("n3")
		c.unplug("n2")
		c.expectOneVoteAfterReset("n1")
	}},
	{name: "crash-and-boot-85", play: func(c *attended) { c.crashAndBoot("n3", 85*time.Second) }},
	{name: "master-crash-and-boot-85", play: func(c *attended) { c.crashAndBoot("n1", 85*time.Second) }},
	{name: "cut-90", resets: 1, play: func(c *attended) { c.disconnect("n3", 1, 90*time.Second, recovery) }},
	{name: "cut-65-isolation-stop", isolationStop: true, play: func(c *attended) { c.disconnect("n3", 1, 65*time.Second, recovery) }},
	{name: "flapping-link", resets: 1, play: func(c *attended) { c.disconnect("n3", 3, 75*time.Second, 15*time.Second) }},
	{name: "stopped-daemons-reboot", play: func(c *attended) {
		c.stopDaemons("n3")
		c.beginReboot("n2")
	}},
	{name: "stopped-daemons-guest-crash", play: func(c *attended) {
		c.stopDaemons("n3")
		c.run("n2", "systemctl", "restart", "corosync")
		c.attendFor(15 * time.Second)
		c.begin()
		c.crashGuestOn("n1")
	}},
	{name: "death-during-reboot", play: func(c *attended) {
		c.beginReboot("n2")
		c.unplug("n3")
	}},
	{name: "cold-start-beside-a-dead-node", play: func(c *attended) {
		c.loseForGood("n3")
		c.coldStartWithoutAWait("n1", "n2")
	}},
	{name: "cluster-shutdown-beside-a-dead-node", play: func(c *attended) {
		c.loseForGood("n3")
		c.run("n1", "ha-manager", "cluster", "shutdown", "--start-at-boot")
		c.coldStartWithoutAWait("n1", "n2")
	}},
	{name: "blackout-beside-a-dead-node", play: func(c *attended) {
		c.loseForGood("n3")
		c.unplug("n1", "n2")
		c.attendFor(20 * time.Second)
		c.begin()
		c.powerOn("n1", "n2")
	}},
	{name: "pair-outage-as-the-peer-dies", pair: true, play: func(c *attended) {
		c.unplug("n2")
		c.attendFor(3 * time.Second)
		c.disconnect("n1", 1, 25*time.Second, 0)
	}},
	{name: "pair-corosync-restart-as-the-peer-dies", pair: true, play: func(c *attended) {
		c.unplug("n2")
		c.attendFor(3 * time.Second)
		c.run("n1", "systemctl", "restart", "corosync")
	}},
	{name: "blackout-staggered", play: func(c *attended) {
		c.unplug("n1", "n2", "n3")
		c.attendFor(20 * time.Second)
		c.powerOn("n1")
		c.attendFor(3 * time.Minute)
		c.begin()
		c.powerOn("n2")
	}},
	{name: "pair-survivor-reboots-soon", pair: true, play: func(c *attended) {
		c.shutDown("n2")
		c.attendFor(30 * time.Second)
		c.begin()
		c.beginReboot("n1")
	}},
	{name: "pair-crm-restarts-during-a-fencing", pair: true, play: func(c *attended) {
		c.unplug("n2")
		c.attendFor(90 * time.Second)
		c.run("n1", "systemctl", "restart", "pve-ha-crm")
	}},
	{name: "migration-target-shuts-down", play: func(c *attended) {
		own := c.guestsOn("n3")[0]
		require.NoError(c.t, c.Ledger.SetBehaviour(own, "slow 20"))
		finish := c.beginMigration("n2", "n3")
		c.powerOffSoon("n3")
		c.attendFor(6 * time.Second)
		finish()
		require.NoError(c.t, c.Ledger.SetBehaviour(own, ""))
		c.awaitOff("n3")
	}},
	{name: "migration-target-waits-for-a-long-transfer", play: func(c *attended) {
		guest := c.guestsOn("n2")[0]
		finish := c.beginMigration("n2", "n3")
		c.powerOffSoon("n3")
		c.attendFor(time.Minute)
		require.Contains(c.t, c.run("n3", "journalctl", "-u", "pve-ha-lrm"), "shutdown waits for service '"+guest+"'")
		finish()
		c.awaitOff("n3")
	}},
}

// TestRealOrdinaryEvents logs how long guests are down. It asserts that they run again, each of them once,
// and that this takes no more resets and confirmations than the event needs.
func TestRealOrdinaryEvents(t *testing.T) {
	t.Parallel()
	for _, e := range ordinaryEvents {
		t.Run(e.name, func(t *testing.T) {
			t.Parallel()
			e.run(e.boot(t))
		})
	}
}

func (e ordinaryEvent) boot(t *testing.T) *cluster {
	t.Helper()
	setup := bed.Real{Nodes: names}
	if e.pair {
		setup = twoWithQDevice
	}
	c := bootReal(t, setup)
	if e.isolationStop {
		c.stopOnIsolation()
	}
	return c
}

func (e ordinaryEvent) run(booted *cluster) {
	c := newAttended(booted)
	c.begin()
	e.play(c)
	c.awaitGuests()
	c.attendFor(recovery) // for a second start, or a late reset
	c.awaitGuests()
	c.report()
	require.LessOrEqual(c.t, c.resets, e.resets, "resets")
	require.LessOrEqual(c.t, c.confirmations, e.confirmations, "confirmations")
}
