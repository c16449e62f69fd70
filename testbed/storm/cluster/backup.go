package cluster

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

// BackUp starts a job for the running VMs of a node. hook is how long its script takes for the first one.
func (n *Node) BackUp(hook time.Duration) {
	var vms []ha.SID
	for _, g := range n.Cluster.Scenario.Guests {
		if g.SID.Type() == "vm" && n.Guests[g.SID] != nil {
			vms = append(vms, g.SID)
		}
	}
	if len(vms) == 0 || n.Units.Shutdown != "" || n.backupJob() != nil {
		return
	}
	job := n.Start(nameBackup, func(p *Process) {
		defer p.BeginTask(n, TaskBackup, "").End(true)
		for _, sid := range vms {
			Agent{p}.backUp(sid, hook)
			hook = 0
		}
	})
	id := "" // a job for several guests names none (API2/VZDump.pm)
	if len(vms) == 1 {
		id = vms[0].Name()
	}
	job.title = fmt.Sprintf("task UPID:%s:0000A1B2:0001C3D4:6950AA00:vzdump:%s:root@pam:", n.Name, id)
}

func (a Agent) backUp(sid ha.SID, hook time.Duration) {
	n := a.Host
	// A worker of the LRM holds the lock file of the guest while it acts.
	busy := func() bool {
		return n.Tasks[sid] || slices.ContainsFunc(n.Processes, func(p *Process) bool { return p.Guest == sid })
	}
	if n.Guests[sid] == nil || busy() || n.lockOfGuest(sid) != "" {
		return
	}
	a.backsUp = sid
	defer func() { a.backsUp = "" }()
	if err := a.WriteLock(sid, lockBackup); err != nil {
		a.Printf("err backup of %s failed: %v", sid, err)
		return
	}
	a.Printf("has locked %s", sid)
	a.Pause(hook)
	if _, _, err := a.config(sid); err == nil && !n.HasProcess(sid) {
		a.Printf("starts %s, which was running", sid)
		n.RunGuest(sid)
	}
	a.Pause(a.upTo(copyTime))
	a.Printf("unlocks %s: %v", sid, a.WriteLock(sid, ""))
}

// backupJob returns the job that runs on a node, or nil.
func (n *Node) backupJob() *Process {
	for _, p := range n.Processes {
		if p.Name == nameBackup {
			return p
		}
	}
	return nil
}

// stopBackup is `vzdump -stop`, which pve-guests.service runs when the node shuts down.
func (n *Node) stopBackup() {
	if job := n.backupJob(); job != nil {
		job.kill()
		n.ClearBackupLocks()
	}
}

// clearBackupLocksAtBoot is the first step of `startall`, which pve-guests.service runs: it waits for quorum, and
// removes the backup locks of all guests of the node, HA guests too (pve-manager, API2/Nodes.pm).
func (n *Node) clearBackupLocksAtBoot(boot int) {
	switch {
	case n.Boots != boot || !n.Power:
	case n.Emu.Writable():
		n.ClearBackupLocks()
	default:
		n.Cluster.Loop.After(time.Second, func() { n.clearBackupLocksAtBoot(boot) })
	}
}

// ClearBackupLocks removes the locks that no job holds any more. After a job has died or lost quorum on a node that
// stays up, that is up to the administrator with either stack.
func (n *Node) ClearBackupLocks() {
	for _, g := range n.Cluster.Scenario.Guests {
		if n.Emu.Member() && n.backupJob() == nil && n.lockOfGuest(g.SID) == lockBackup {
			n.Start(NameAdmin, func(p *Process) { p.Printf("unlocks %s: %v", g.SID, Agent{p}.WriteLock(g.SID, "")) })
		}
	}
}
