package storm

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// notePromise is called when an LRM has written its status.
func (a *audit) notePromise(p *process, data []byte) {
	status, err := ha.ParseLRMStatus("lrm_status", data)
	if err != nil {
		a.violated(Readable, "%s: %v", p.node.name, err)
		return
	}
	a.vouchers.noteAnswers(p.node, status)
	p.node.promise = 0
	if t := status.Promised(); t != (ha.Timeouts{}) {
		p.node.promise = t.Promise()
	}
}

// lookForBrokenPromise checks a self-fencing timeout by the true time of the cluster, without any margin,
// and whether or not a master relies on it.
func (a *audit) lookForBrokenPromise(n *node) {
	refreshed, held := a.c.locks.agentLock(n)
	age := a.c.loop.Now() - refreshed
	if !held || n.promise == 0 || age <= time.Duration(n.promise)*time.Second {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
		if s := a.serviceOn(sid, n); s != nil && (protected(s.State) || s.State == ha.Fence) && !n.guests[sid].unmanaged && !a.exempt(n, sid) {
			a.violated(Locked, "%s runs on %s %.1f s after the last refresh, and %d s were promised", sid, n.name, age.Seconds(), n.promise)
		}
	}
}

// removesLock is called when a process is about to remove a lock. A takeover must not take the
// manager lock from a CRM that still acts as master.
func (a *audit) removesLock(p *process, path string, lock *held) {
	a.lookAtMargin(p, path, lock)
	if path != pmxcfsio.LockPath(pmxcfsio.ManagerLock) || lock.owner == p.node || !a.c.locks.holds(p.node, pmxcfsio.TakeoverLock) {
		return
	}
	if d := lock.owner.crm; d != nil && d.state != nil && d.state() == string(ha.CRMMaster) && lock.owner.mux.armed(nameCRM) {
		a.violated(HolderDead, "%s removes the manager lock of %s, which is master", p.node.name, lock.owner.name)
	}
}

// margin is what must be left between a death and the use of its self-fencing timeout: 5 seconds, less the
// drift of two clocks.
const margin = 5*time.Second - time.Duration(2*maxRateError*float64(pmxcfsio.LockLifetime))

// lookAtMargin checks the removal of a lock of another node. Unless a device or the administrator has said
// that the node is off, that rests on its self-fencing timeout.
func (a *audit) lookAtMargin(p *process, path string, lock *held) {
	n := lock.owner
	if n == p.node || path != n.lockOf(lock.by.name) || n.confirmed || n.devices.saidOff > lock.fresh || !p.node.emu.Writable() {
		return
	}
	if own, err := p.node.emu.Stat(path); a.c.history.corosync().TwoNode && err == nil && n.clocks.wall().Sub(own.Mtime) > pmxcfsio.LockLifetime {
		return // it has expired in the copy of this node
	}
	// A node that is back without any guest can say so itself.
	if lock.by.name == nameLRM && n.emu.Member() && len(n.guests)+len(n.husks) == 0 && !n.mux.armed(nameLRM) {
		return
	}
	// A refresh by a node that could no longer send does not keep a lock from expiring for the others. No
	// guest is recovered by the manager lock alone, and two masters are found by their writes.
	if path == pmxcfsio.LockPath(pmxcfsio.ManagerLock) && a.c.locks.holds(p.node, pmxcfsio.ManagerLock+".overdue") {
		return
	}
	if lock.doomed() {
		a.violated(Margin, "%s removes %s, and %s is not dead yet", p.node.name, path, n.name)
	} else if since := a.c.loop.Now() - lock.died; lock.died > 0 && since < margin {
		a.violated(Margin, "%s removes %s %.1f s after the death of %s", p.node.name, path, since.Seconds(), n.name)
	}
}

// switchesOff is called when a CRM starts an agent to switch a node off.
func (a *audit) switchesOff(by, target *node) {
	if by == target || !a.c.locks.holds(by, pmxcfsio.ManagerLock) && !a.c.locks.holds(by, pmxcfsio.TakeoverLock) {
		a.violated(Braked, "%s switches off %s", by.name, target.name)
	}
	a.needsPowerOff(by, target)
}
