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
	p.node.promise = 0
	if t := status.Promised(); t != (ha.Timeouts{}) {
		p.node.promise = t.Promise()
	}
}

// lookForBrokenPromise checks a promise by the true time of the cluster, without any margin,
// and whether or not a master relies on it.
func (a *audit) lookForBrokenPromise(n *node) {
	refreshed, held := a.c.locks.agentLock(n)
	age := a.c.loop.Now() - refreshed
	if !held || n.promise == 0 || age <= time.Duration(n.promise)*time.Second {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
		if s := a.serviceOn(sid, n); s != nil && (protected(s.State) || s.State == ha.Fence) && !n.guests[sid].exposed && !a.exempt(n, sid) {
			a.violated(Locked, "%s runs on %s %.1f s after the last refresh, and %d s were promised", sid, n.name, age.Seconds(), n.promise)
		}
	}
}

// removesLock is called when a process is about to remove a lock. A takeover must not take the
// manager lock from a CRM that still acts as master.
func (a *audit) removesLock(p *process, path string, lock *held) {
	if path != pmxcfsio.LockPath(pmxcfsio.ManagerLock) || lock.owner == p.node || !a.c.locks.holds(p.node, pmxcfsio.TakeoverLock) {
		return
	}
	if d := lock.owner.crm; d != nil && d.state != nil && d.state() == string(ha.CRMMaster) && lock.owner.mux.armed(nameCRM) {
		a.violated(HolderDead, "%s removes the manager lock of %s, which is master", p.node.name, lock.owner.name)
	}
}

// switchesOff is called when a CRM starts an agent to switch a node off.
func (a *audit) switchesOff(by, target *node) {
	if by == target || !a.c.locks.holds(by, pmxcfsio.ManagerLock) && !a.c.locks.holds(by, pmxcfsio.TakeoverLock) {
		a.violated(Braked, "%s switches off %s", by.name, target.name)
	}
}
