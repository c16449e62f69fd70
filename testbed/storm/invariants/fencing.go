package invariants

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
)

// noteLRMStatus is called when an LRM has written its status.
func (a *Audit) noteLRMStatus(p *cluster.Process, data []byte) {
	status, err := ha.ParseLRMStatus("lrm_status", data)
	if err != nil {
		a.violated(Readable, "%s: %v", p.Host.Name, err)
		return
	}
	a.acks.noteAnswers(p.Host, status)
	p.Host.Workers.NoteResults(status)
	a.of(p.Host).selfFenceTimeout = 0
	if t := status.PublishedTimeouts(); t != (ha.Timeouts{}) {
		a.of(p.Host).selfFenceTimeout = t.SelfFenceTimeout()
	}
}

// lookForMissedTimeout checks that no protected guest outlives its node's published self-fencing
// timeout. It uses the simulation's true time, allows no margin, and applies whether or not a
// master relies on the timeout.
func (a *Audit) lookForMissedTimeout(n *cluster.Node) {
	refreshed, held := a.c.Locks.AgentLock(n)
	age := a.c.Loop.Now() - refreshed
	if !held || a.of(n).selfFenceTimeout == 0 || age <= time.Duration(a.of(n).selfFenceTimeout)*time.Second {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(n.Guests)) {
		// The timeout of an earlier refresh cannot cover a guest that a Perl LRM has sent after the watchdog was
		// closed. look checks that the LRM protects that guest as soon as it runs again.
		if guest := n.Guests[sid]; guest.Unwatched && guest.Since > refreshed {
			continue
		}
		if s := a.serviceOn(sid, n); s != nil && (protected(s.State) || s.State == ha.Fence) && !n.Guests[sid].Unmanaged && !a.exempt(n, sid) {
			a.violated(Locked, "%s runs on %s %.1f s after the last refresh, and its self-fencing timeout is %d s", sid, n.Name, age.Seconds(), a.of(n).selfFenceTimeout)
		}
	}
}

// RemovesLock is called when a process is about to remove a lock. A takeover must not take the
// manager lock from a CRM that still acts as master.
func (a *Audit) RemovesLock(p *cluster.Process, path string, lock *cluster.HeldLock) {
	if path == store.LockPath(store.ManagerLock) && a.isLockOfDeadPredecessor(p.Host, path, lock) {
		return
	}
	a.lookAtMargin(p, path, lock)
	if path != store.LockPath(store.ManagerLock) || lock.Owner == p.Host || !a.c.Locks.Holds(p.Host, store.TakeoverLock) {
		return
	}
	if d := lock.Owner.CRM; d != nil && d.State != nil && d.State() == string(ha.CRMMaster) && lock.Owner.Mux.Armed(cluster.NameCRM) {
		a.violated(HolderDead, "%s removes the manager lock of %s, which is master", p.Host.Name, lock.Owner.Name)
	}
}

// isLockOfDeadPredecessor reports whether a join has replaced a lock with that of an earlier holder, which is off. The
// node that took the lock last has lost it in that join, and no removal can take it away again.
func (a *Audit) isLockOfDeadPredecessor(remover *cluster.Node, path string, lock *cluster.HeldLock) bool {
	holder := remover.Emu.Disk().Writer(path)
	if holder == lock.Owner.ID || !slices.Contains(remover.Emu.Online(), lock.Owner.Name) {
		return false
	}
	return slices.ContainsFunc(a.c.Nodes, func(n *cluster.Node) bool { return n.ID == holder && !n.Power })
}

// margin is the minimum time from a node's death until another node acts on its self-fencing
// timeout: 5 seconds, less the drift between two clocks.
const margin = 5*time.Second - time.Duration(2*cluster.MaxRateError*float64(store.LockLifetime))

// lookAtMargin checks [Margin] when a process removes another node's lock. The check does not apply
// if a fence device or the administrator has confirmed that the node is off, because the removal
// then does not rely on the self-fencing timeout.
func (a *Audit) lookAtMargin(p *cluster.Process, path string, lock *cluster.HeldLock) {
	n := lock.Owner
	if n == p.Host || path != n.LockOf(lock.By.Name) || n.Confirmed || n.Devices.ReportedOff > lock.Refreshed || !p.Host.Emu.Writable() {
		return
	}
	if own, err := p.Host.Emu.Stat(path); a.c.Scenario.CorosyncSettings().TwoNode && err == nil && n.Clocks.Wall().Sub(own.Mtime) > store.LockLifetime {
		return // it has expired in the copy of this node
	}
	// A node that has rejoined without managed guests can acknowledge the fencing itself.
	if lock.By.Name == cluster.NameLRM && n.Emu.Member() && !a.hasManagedProcess(n) && !n.Mux.Armed(cluster.NameLRM) {
		return
	}
	// If the owner refreshed the manager lock when it could no longer send, the lock still expires
	// for the other nodes. Removing it is allowed: the manager lock alone recovers no guest, and
	// two concurrent masters are detected by their writes.
	if path == store.LockPath(store.ManagerLock) && a.c.Locks.Holds(p.Host, store.ManagerLock+".overdue") {
		return
	}
	if lock.HasOpenWatchdog() {
		a.violated(Margin, "%s removes %s, and %s is not dead yet", p.Host.Name, path, n.Name)
	} else if since := a.c.Loop.Now() - lock.Died; lock.Died > 0 && since < margin {
		a.violated(Margin, "%s removes %s %.1f s after the death of %s", p.Host.Name, path, since.Seconds(), n.Name)
	}
}

// hasManagedProcess reports whether a guest or a QEMU on a node belongs to a service. Fencing says nothing about the
// others, and no master recovers them.
func (a *Audit) hasManagedProcess(n *cluster.Node) bool {
	sids := slices.AppendSeq(slices.Collect(maps.Keys(n.Guests)), maps.Keys(n.IdleQEMUs))
	return slices.ContainsFunc(sids, func(sid ha.SID) bool { return a.status == nil || a.status.ServiceStatus[sid] != nil })
}

// SwitchesOff is called when a CRM starts an agent to switch a node off.
func (a *Audit) SwitchesOff(by, target *cluster.Node) {
	if by == target || !a.c.Locks.Holds(by, store.ManagerLock) && !a.c.Locks.Holds(by, store.TakeoverLock) {
		a.violated(NoRoguePowerOff, "%s switches off %s", by.Name, target.Name)
	}
	a.needsPowerOff(by, target)
	a.checkLastResort(by, target)
}
