package storm

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// notePromise is called when an LRM has written its status.
func (a *audit) notePromise(p *process, data []byte) {
	status, err := ha.ParseLRMStatus("lrm_status", data)
	if err != nil {
		a.violated(Readable, "%s: %v", p.node.name, err)
		return
	}
	a.vouchers.noteAnswers(p.node, status)
	p.node.orders.noteResults(status)
	a.of(p.node).promise = 0
	if t := status.Promised(); t != (ha.Timeouts{}) {
		a.of(p.node).promise = t.Promise()
	}
}

// lookForBrokenPromise checks that no protected guest outlives its node's published self-fencing
// timeout. It uses the simulation's true time, allows no margin, and applies whether or not a
// master relies on the timeout.
func (a *audit) lookForBrokenPromise(n *node) {
	refreshed, held := a.c.locks.agentLock(n)
	age := a.c.loop.Now() - refreshed
	if !held || a.of(n).promise == 0 || age <= time.Duration(a.of(n).promise)*time.Second {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
		if s := a.serviceOn(sid, n); s != nil && (protected(s.State) || s.State == ha.Fence) && !n.guests[sid].unmanaged && !a.exempt(n, sid) {
			a.violated(Locked, "%s runs on %s %.1f s after the last refresh, and %d s were promised", sid, n.name, age.Seconds(), a.of(n).promise)
		}
	}
}

// RemovesLock is called when a process is about to remove a lock. A takeover must not take the
// manager lock from a CRM that still acts as master.
func (a *audit) RemovesLock(p *process, path string, lock *held) {
	a.lookAtMargin(p, path, lock)
	if path != store.LockPath(store.ManagerLock) || lock.owner == p.node || !a.c.locks.holds(p.node, store.TakeoverLock) {
		return
	}
	if d := lock.owner.crm; d != nil && d.state != nil && d.state() == string(ha.CRMMaster) && lock.owner.mux.armed(nameCRM) {
		a.violated(HolderDead, "%s removes the manager lock of %s, which is master", p.node.name, lock.owner.name)
	}
}

// margin is the minimum time from a node's death until another node acts on its self-fencing
// timeout: 5 seconds, less the drift between two clocks.
const margin = 5*time.Second - time.Duration(2*maxRateError*float64(store.LockLifetime))

// lookAtMargin checks [Margin] when a process removes another node's lock. The check does not apply
// if a fence device or the administrator has confirmed that the node is off, because the removal
// then does not rely on the self-fencing timeout.
func (a *audit) lookAtMargin(p *process, path string, lock *held) {
	n := lock.owner
	if n == p.node || path != n.lockOf(lock.by.name) || n.confirmed || n.devices.saidOff > lock.fresh || !p.node.emu.Writable() {
		return
	}
	if own, err := p.node.emu.Stat(path); a.c.history.corosync().TwoNode && err == nil && n.clocks.wall().Sub(own.Mtime) > store.LockLifetime {
		return // it has expired in the copy of this node
	}
	// A node that has rejoined without managed guests can acknowledge the fencing itself.
	if lock.by.name == nameLRM && n.emu.Member() && !a.hasManagedProcess(n) && !n.mux.armed(nameLRM) {
		return
	}
	// If the owner refreshed the manager lock when it could no longer send, the lock still expires
	// for the other nodes. Removing it is allowed: the manager lock alone recovers no guest, and
	// two concurrent masters are detected by their writes.
	if path == store.LockPath(store.ManagerLock) && a.c.locks.holds(p.node, store.ManagerLock+".overdue") {
		return
	}
	if lock.doomed() {
		a.violated(Margin, "%s removes %s, and %s is not dead yet", p.node.name, path, n.name)
	} else if since := a.c.loop.Now() - lock.died; lock.died > 0 && since < margin {
		a.violated(Margin, "%s removes %s %.1f s after the death of %s", p.node.name, path, since.Seconds(), n.name)
	}
}

// hasManagedProcess reports whether a guest or a QEMU on a node belongs to a service. Fencing says nothing about the
// others, and no master recovers them.
func (a *audit) hasManagedProcess(n *node) bool {
	sids := slices.AppendSeq(slices.Collect(maps.Keys(n.guests)), maps.Keys(n.husks))
	return slices.ContainsFunc(sids, func(sid ha.SID) bool { return a.status == nil || a.status.ServiceStatus[sid] != nil })
}

// SwitchesOff is called when a CRM starts an agent to switch a node off.
func (a *audit) SwitchesOff(by, target *node) {
	if by == target || !a.c.locks.holds(by, store.ManagerLock) && !a.c.locks.holds(by, store.TakeoverLock) {
		a.violated(Braked, "%s switches off %s", by.name, target.name)
	}
	a.needsPowerOff(by, target)
}
