//go:build e2e && real

package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestRealDrain(t *testing.T) {
	c := newRealCluster(t)
	c.scenario("SlowShutdown", slowShutdownIsNotForced)
	c.scenario("Restart", restartMovesWithAShutdown)
	c.scenario("FailedStart", failedStartIsUndone)
	c.scenario("FailedStartInHA", errorStateHaltsAtOnce)
	c.scenario("TroubleOnReturn", troubleHoldsUpNoOtherGuest)
	c.scenario("Crash", crashAfterMigrationHalts)
}

func slowShutdownIsNotForced(c *cluster) {
	// HA itself would kill this VM after a minute.
	slow := &guest{id: 111, storage: sharedDir, busy: true, shutdownTime: 90 * time.Second}
	c.createVM(slow, victim, "startup: down=300")
	c.start(slow, victim)
	c.manage(slow)
	outside := c.startVM(112, victim)
	resources := c.run(spare, "cat", "/etc/pve/ha/resources.cfg")

	c.succeeds("node", "drain", victim, "--stop", idList(slow, outside))
	for _, vm := range c.guests {
		require.Empty(c.t, c.hosts(vm), vm.sid())
		assert.NotZero(c.t, c.records(vm)[0].Clean, "%s was killed", vm.sid())
	}

	c.succeeds("node", "return", victim)
	c.requireRunning(victim, slow, outside)
	for _, vm := range c.guests {
		c.assertRuns(vm, run{1, victim}, run{2, victim})
	}
	c.awaitStarted(slow)
	assert.Equal(c.t, resources, c.run(spare, "cat", "/etc/pve/ha/resources.cfg"))
	assert.Empty(c.t, c.notifications())
}

func restartMovesWithAShutdown(c *cluster) {
	inside, outside := c.startVM(121, victim), c.startVM(122, victim)
	c.manage(inside)

	c.succeeds("node", "drain", victim, "--restart", idList(inside, outside))
	targets := map[*guest]string{inside: c.owner(inside), outside: c.owner(outside)}
	for vm, target := range targets {
		require.NotEqual(c.t, victim, target, vm.sid())
		c.requireRunning(target, vm)
	}
	c.awaitStarted(inside) // HA protects it while it is away

	c.succeeds("node", "return", victim)
	c.requireRunning(victim, inside, outside)
	for vm, target := range targets {
		c.assertRuns(vm, run{1, victim}, run{2, target}, run{3, victim})
		c.requireNoLateWrite(vm)
		for _, boot := range c.records(vm)[:2] {
			assert.NotZero(c.t, boot.Clean, "%s was killed", vm.sid())
		}
	}
	c.awaitStarted(inside)
	assert.Empty(c.t, c.notifications())
}

// boundPath is a directory only on the victim.
const boundPath = "/srv/data"

// startBoundLXC starts a container with a bind mount that is wrongly marked as shared.
func (c *cluster) startBoundLXC(id int) *guest {
	c.t.Helper()
	c.run(victim, "mkdir", "-p", boundPath)
	return c.startLXC(id, victim, "mp0: "+boundPath+",mp=/data,shared=1")
}

func failedStartIsUndone(c *cluster) {
	ct := c.startBoundLXC(131)

	report := c.halts("node", "drain", victim)
	require.Empty(c.t, c.hosts(ct))
	assert.Equal(c.t, []string{ct.sid()}, report.Down)
	c.awaitNotification(ct.sid())

	report = c.halts("node", "drain", victim)
	assert.Equal(c.t, []string{ct.sid()}, report.Down, "after the drain was repeated")

	c.succeeds("node", "return", victim)
	c.requireRunning(victim, ct)
	assert.Equal(c.t, 2, c.boots(ct))
}

func errorStateHaltsAtOnce(c *cluster) {
	// The LRMs would report a path that is missing, and the run would then not move the container.
	for _, node := range []string{spare, "n2"} {
		c.run(node, "touch", boundPath)
	}
	defer func() {
		for _, node := range []string{spare, "n2"} {
			c.run(node, "rm", "-d", boundPath)
		}
	}()
	ct := c.startBoundLXC(132)
	c.manage(ct)

	for _, command := range []string{"drain", "return"} {
		report := c.halts("node", command, victim)
		assert.Contains(c.t, report.why(), ct.sid()+" is in state 'error'")
		assert.Equal(c.t, []string{ct.sid()}, report.Down)
		c.awaitNotification(ct.sid())
	}

	// Only the administrator ends that state.
	c.run(c.owner(ct), "sh", "-c", "rm $0 && mkdir $0", boundPath)
	c.succeeds("set", ct.sid(), "--state", "disabled")
	c.eventually("the end of the error", func() (bool, error) {
		service, err := c.service(ct)
		return err == nil && service.State == ha.Stopped, err
	})
	c.succeeds("set", ct.sid(), "--state", "started")
	c.succeeds("node", "return", victim)
	c.requireRunning(victim, ct)
}

func troubleHoldsUpNoOtherGuest(c *cluster) {
	stopped, unstartable := c.startVM(141, victim), c.startBoundLXC(142)
	moved, unmovable := c.startVM(143, victim), c.startVM(144, victim, "ide2: none,media=cdrom")
	c.manage(stopped)
	c.succeeds("node", "drain", victim, "--stop", idList(stopped, unstartable))
	away := c.owner(unmovable)
	c.run(away, "pvesm", "set", "local", "--content", "images,rootdir,iso")
	c.run(away, "install", "-D", "/usr/share/guest.rom", "/var/lib/vz/template/iso/tools.iso")
	c.run(away, "qm", "set", unmovable.vmid(), "--ide2", "local:iso/tools.iso,media=cdrom")
	c.run(victim, "rmdir", boundPath)

	report := c.halts("node", "return", victim)
	c.requireRunning(victim, stopped, moved)
	c.requireRunning(away, unmovable)
	assert.Less(c.t, c.lastTask("qmstart", stopped).from, c.lastTask("qmigrate", moved).to, "a stopped guest waits for no migration")
	assert.Equal(c.t, []string{unstartable.sid()}, report.Down)
	assert.Regexp(c.t, unmovable.sid()+".*local CD image of ide2", report.why())
	assert.Contains(c.t, c.ask(spare, "status", "--check"), unstartable.sid())
	assert.NotContains(c.t, c.ask(spare, "status"), "maintenance mode")
	c.awaitNotification(unstartable.sid())

	c.run(away, "qm", "set", unmovable.vmid(), "--ide2", "none,media=cdrom")
	c.run(victim, "mkdir", boundPath)
	c.succeeds("node", "return", victim)
	c.requireRunning(victim, c.guests...)
	c.assertRuns(unmovable, run{1, victim}, run{1, away}, run{1, victim})
}

func crashAfterMigrationHalts(c *cluster) {
	vm := c.startVM(151, victim)
	c.manage(vm)

	c.succeeds("cluster", "reboot", "--nodes", victim, "--detach", "--timeout", "2h")
	var target string
	c.eventually(vm.sid()+" has arrived", func() (bool, error) {
		runs, _ := vm.history()
		target = runs[len(runs)-1].Node
		return target != victim, nil
	})
	c.run(target, "sh", "-c", "kill -KILL $(cat /run/qemu-server/$0.pid)", vm.vmid())

	c.awaitRun("the run halts", func(r runReport) bool { return r.State == "halted" })
	assert.Contains(c.t, c.runReport().why(), vm.sid())
	assert.Empty(c.t, c.rebooted())
	c.eventually("HA has restarted "+vm.sid(), func() (bool, error) { return c.boots(vm) == 2, nil })

	c.succeeds("cluster", "reboot", "--cancel")
	c.requireRunning(victim, vm)
}
