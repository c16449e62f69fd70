//go:build e2e && real

package storage

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRealUpdate(t *testing.T) {
	c := newRealCluster(t)
	c.scenario("Dpkg", dpkgIsNotInterrupted)
	c.scenario("StartOrder", stoppedGuestsKeepTheirOrder)
	c.scenario("RenamedCard", renamedCardStopsAtTheFirstNode) // the last one, because the card keeps its new name
}

func dpkgIsNotInterrupted(c *cluster) {
	c.run(victim, "systemd-run", "--unit", "upgrade", "install-slowly")
	release := c.awaitHold("postinst")
	c.run(victim, "systemctl", "stop", "upgrade")
	release()
	require.Contains(c.t, c.run(victim, "dpkg", "--status", "slow"), "half-configured")
	assert.Contains(c.t, c.fails("cluster", "reboot", "--nodes", victim), "dpkg")
	require.Empty(c.t, c.rebooted())

	c.run(victim, "systemd-run", "dpkg", "--configure", "--pending")
	release = c.awaitHold("postinst")
	c.succeeds("cluster", "reboot", "--nodes", victim, "--detach")
	c.awaitWaiting("dpkg")
	c.keepsWaiting(30 * time.Second)
	require.Empty(c.t, c.rebooted())

	release()
	c.awaitState("done")
	assert.Equal(c.t, []string{victim}, c.rebooted())
	assert.Contains(c.t, c.run(victim, "dpkg", "--status", "slow"), "install ok installed")
}

// Proxmox VE starts the first two guests at the boot, and only the run starts the others.
func stoppedGuestsKeepTheirOrder(c *cluster) {
	const up = 30 * time.Second
	first := c.startLXC(174, victim, "onboot: 1", "startup: order=1,up=30")
	second := c.startVM(173, victim, "onboot: 1", "startup: order=2")
	third := c.startLXC(172, victim, "startup: order=3,up=30")
	fourth := c.startVM(171, victim, "startup: order=4")
	c.manage(fourth)
	began := time.Now()
	// Proxmox VE counts the delay from the beginning of the task.
	startOf := func(g *guest) time.Time { return c.firstStart(g, began) }

	c.succeeds("cluster", "reboot", "--nodes", victim, "--stop", idList(c.guests...))

	c.requireRunning(victim, c.guests...)
	assert.Less(c.t, c.lastTask("qmshutdown", fourth).to, c.lastTask("vzshutdown", third).from)
	assert.Less(c.t, c.lastTask("vzshutdown", third).to, c.lastTask("qmshutdown", second).from)
	assert.Less(c.t, c.lastTask("qmshutdown", second).to, c.lastTask("vzshutdown", first).from)
	assert.Less(c.t, startOf(first).Add(up), startOf(second))
	assert.Less(c.t, startOf(second), startOf(third))
	assert.Less(c.t, startOf(third).Add(up), startOf(fourth))
	for _, g := range c.guests {
		assert.Equal(c.t, 2, c.boots(g), "the boots of %s", g.sid())
	}
}

// firstStart returns when the victim first began to start a guest after some time, at its boot, for the run or for HA.
func (c *cluster) firstStart(g *guest, since time.Time) time.Time {
	c.t.Helper()
	var starts []time.Time
	for _, program := range []string{"pve-guests", "pvesh", "pve-ha-lrm"} {
		at, err := c.Node(victim).Said(program, "start:"+g.vmid()+":", since)
		require.NoError(c.t, err)
		if !at.IsZero() {
			starts = append(starts, at)
		}
	}
	require.NotEmpty(c.t, starts, "the starts of %s", g.sid())
	return slices.MinFunc(starts, time.Time.Compare)
}

func renamedCardStopsAtTheFirstNode(c *cluster) {
	const first = "n2"
	inside, outside, ct := c.startVM(181, first), c.startVM(182, first), c.startLXC(183, first)
	bystander := c.startVM(184, victim)
	c.manage(inside)
	c.onAllNodes("touch", newKernelFile)
	wantReboots := append(c.rebooted(), first)

	c.fails("cluster", "reboot", "--settle", "10")
	report := c.runReport()
	require.Equal(c.t, "halted", report.State)
	assert.Equal(c.t, first, report.Node)
	assert.Contains(c.t, report.why(), guestBridge)
	assert.Empty(c.t, report.Down)
	c.awaitNotification(guestBridge)

	c.fails("cluster", "reboot", "--resume") // nothing has been repaired
	assert.Equal(c.t, wantReboots, c.rebooted())
	for _, g := range c.guests {
		node := c.owner(g)
		require.NotEqual(c.t, first, node, g.sid())
		c.requireRunning(node, g)
	}
	c.assertRuns(inside, run{1, first}, run{1, c.owner(inside)})
	c.assertRuns(outside, run{1, first}, run{1, c.owner(outside)})
	assert.Equal(c.t, 2, c.boots(ct))

	c.run(first, "sh", "-c", adoptRenamedCard)
	c.succeeds("cluster", "reboot", "--cancel")
	c.requireRunning(first, inside, outside, ct)
	c.requireUntouched(bystander)
	assert.Equal(c.t, wantReboots, c.rebooted())
}
