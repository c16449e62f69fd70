package storm

import (
	"fmt"
	"slices"
	"time"

	"pveha/internal/ha"
)

// Backup jobs behave as vzdump does in mode snapshot (pve-manager 9.2.11, VZDump.pm; qemu-server 9.2.6,
// VZDump/QemuServer.pm). Writing the lock is the only step that needs quorum. After the hook script, the job
// starts a QEMU if there is none, and resumes it if the VM ran when it was locked. That was seen to run a VM
// twice on real nodes.

const (
	nameBackup = "vzdump"
	lockBackup = "backup"
)

// backUp starts a job for the running VMs of a node. hook is how long its script takes for the first one.
func (n *node) backUp(hook time.Duration) {
	var vms []ha.SID
	for _, g := range n.c.history.Guests {
		if g.SID.Type() == "vm" && n.guests[g.SID] != nil {
			vms = append(vms, g.SID)
		}
	}
	if len(vms) == 0 || n.units.shutdown != "" || n.backupJob() != nil {
		return
	}
	job := n.start(nameBackup, func(p *process) {
		for _, sid := range vms {
			agent{p}.backUp(sid, hook)
			hook = 0
		}
	})
	id := "" // a job for several guests names none (API2/VZDump.pm)
	if len(vms) == 1 {
		id = vms[0].Name()
	}
	job.title = fmt.Sprintf("task UPID:%s:0000A1B2:0001C3D4:6950AA00:vzdump:%s:root@pam:", n.name, id)
}

func (a agent) backUp(sid ha.SID, hook time.Duration) {
	n := a.node
	// A worker of the LRM holds the lock file of the guest while it acts.
	busy := func() bool {
		return n.tasks[sid] || slices.ContainsFunc(n.processes, func(p *process) bool { return p.guest == sid })
	}
	if n.guests[sid] == nil || busy() || n.lockOfGuest(sid) != "" {
		return
	}
	a.backsUp = sid
	defer func() { a.backsUp = "" }()
	if err := a.writeLock(sid, lockBackup); err != nil {
		a.log("err backup of %s failed: %v", sid, err)
		return
	}
	a.log("has locked %s", sid)
	a.Pause(hook)
	if _, _, err := a.config(sid); err == nil && !n.hasProcess(sid) {
		a.log("starts %s, which was running", sid)
		n.run(sid)
	}
	a.Pause(a.upTo(copyTime))
	a.log("unlocks %s: %v", sid, a.writeLock(sid, ""))
}

// backupJob returns the job that runs on a node, or nil.
func (n *node) backupJob() *process {
	for _, p := range n.processes {
		if p.name == nameBackup {
			return p
		}
	}
	return nil
}

// stopBackup is `vzdump -stop`, which pve-guests.service runs when the node shuts down.
func (n *node) stopBackup() {
	if job := n.backupJob(); job != nil {
		job.kill()
		n.clearBackupLocks()
	}
}

// clearBackupLocksAtBoot is the first step of `startall`, which pve-guests.service runs: it waits for quorum, and
// removes the backup locks of all guests of the node, HA guests too (pve-manager, API2/Nodes.pm).
func (n *node) clearBackupLocksAtBoot(boot int) {
	switch {
	case n.boots != boot || !n.power:
	case n.emu.Writable():
		n.clearBackupLocks()
	default:
		n.c.loop.After(time.Second, func() { n.clearBackupLocksAtBoot(boot) })
	}
}

// clearBackupLocks removes the locks that no job holds any more. After a job has died or lost quorum on a node that
// stays up, that is up to the administrator with either stack.
func (n *node) clearBackupLocks() {
	for _, g := range n.c.history.Guests {
		if n.emu.Member() && n.backupJob() == nil && n.lockOfGuest(g.SID) == lockBackup {
			n.start(namePerson, func(p *process) { p.log("unlocks %s: %v", g.SID, agent{p}.writeLock(g.SID, "")) })
		}
	}
}
