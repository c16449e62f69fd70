//go:build e2e && real

package storage

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

const backupReason = "backup|vzdump"

// These tests back up containers, because vzdump needs the QEMU of Proxmox VE for a VM.
func TestRealBackup(t *testing.T) {
	c := newRealCluster(t)
	c.scenario("InTheQueue", backupOfAQueuedGuestIsAwaited)
	c.scenario("LongInHA", longBackupDelaysTheReturn)
	c.scenario("JobWithoutLock", waitingJobKeepsItsGuest)
}

// beginBackup starts vzdump and holds it in a phase. The guest is locked in backup-start, but not yet in job-start.
func (c *cluster) beginBackup(node, phase string, selection ...string) (release func()) {
	c.t.Helper()
	const script = `echo "$0" >/run/hold-phase
systemd-run vzdump "$@" --mode suspend --script /usr/local/sbin/hold-backup --dumpdir ` + bed.SharedInside
	c.run(node, append([]string{"sh", "-ec", script, phase}, selection...)...)
	return c.awaitHold("backup")
}

func (c *cluster) assertBackedUp(ct *guest) {
	c.t.Helper()
	archives, err := filepath.Glob(c.Shared("vzdump-lxc-" + ct.vmid() + "-*.tar"))
	require.NoError(c.t, err)
	assert.Len(c.t, archives, 1, "the backups of %s", ct.sid())
}

func backupOfAQueuedGuestIsAwaited(c *cluster) {
	c.write("datacenter.cfg", "max_workers: 1\n")
	defer c.write("datacenter.cfg", "")
	first, queued := c.startLXC(161, victim), c.startLXC(162, victim)

	c.succeeds("node", "drain", victim, "--detach")
	c.eventually("the first migration", func() (bool, error) {
		began, err := c.Node(victim).Said("pvesh", ":vzmigrate:"+first.vmid(), time.Time{})
		return !began.IsZero(), err
	})
	release := c.beginBackup(victim, "backup-start", queued.vmid())
	c.awaitWaiting(backupReason)
	c.keepsWaiting(30 * time.Second)
	c.requireRunning(victim, queued)
	release()
	c.awaitState("drained")
	c.assertBackedUp(queued)

	c.succeeds("node", "return", victim)
	c.requireRunning(victim, first, queued)
}

func longBackupDelaysTheReturn(c *cluster) {
	ct, vm := c.startLXC(163, victim), c.startVM(164, victim)
	c.manage(ct, vm)
	c.succeeds("node", "drain", victim)
	release := c.beginBackup(c.owner(ct), "backup-start", ct.vmid())
	away := c.owner(vm)
	c.run(away, "qm", "set", vm.vmid(), "--lock", "backup")

	c.succeeds("node", "return", victim, "--detach")
	c.awaitWaiting(backupReason)
	c.keepsWaiting(170 * time.Second) // the LRM waits only two minutes for a lock
	release()
	c.run(away, "qm", "unlock", vm.vmid())
	c.awaitState("done")

	c.requireRunning(victim, ct, vm)
	c.assertBackedUp(ct)
	c.assertRuns(vm, run{1, victim}, run{1, away}, run{1, victim})
	assert.Equal(c.t, 3, c.boots(ct))
}

func waitingJobKeepsItsGuest(c *cluster) {
	inside, outside := c.startLXC(165, victim), c.startLXC(166, victim)
	c.manage(inside)
	c.succeeds("crm-command", "node-maintenance", "enable", "n2") // so that one job has both guests
	defer c.succeeds("crm-command", "node-maintenance", "disable", "n2")
	c.eventually("the maintenance of n2", func() (bool, error) {
		_, err := c.Node(spare).Run("grep", `"n2":"maintenance"`, "/etc/pve/ha/manager_status")
		return true, err
	})
	c.succeeds("node", "drain", victim)
	release := c.beginBackup(spare, "job-start", "--all")

	c.succeeds("node", "return", victim, "--detach")
	c.awaitWaiting(backupReason)
	c.keepsWaiting(30 * time.Second)
	release()
	c.awaitState("done")

	c.requireRunning(victim, inside, outside)
	c.assertBackedUp(inside)
	c.assertBackedUp(outside)
}
