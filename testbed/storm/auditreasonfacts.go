package storm

import (
	"slices"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
)

// reasonFacts is what the simulation knows about a guest that is down, independently of the waits
// that the daemons have published.
type reasonFacts struct {
	a      *audit
	c      *Cluster
	viewer *node // where the administrator is
	sid    ha.SID
	status *ha.ManagerStatus
	entry  ha.ServiceStatus // empty if the master has none
	host   *node            // of the service, or else of the configuration
	config []byte           // of the guest
}

func newReasonFacts(a *audit, viewer *node, sid ha.SID) reasonFacts {
	f := reasonFacts{a: a, c: viewer.c, viewer: viewer, sid: sid, status: a.ownStatus(viewer), host: viewer}
	for _, n := range f.c.nodes {
		name, err := guest.ConfigName(sid, n.name)
		f.c.must(err)
		if text := viewer.emu.Disk().File(name); text != nil {
			f.host, f.config = n, text
		}
	}
	if s := f.status.ServiceStatus[sid]; s != nil && s.Node != "" {
		f.entry, f.host = *s, f.c.byName[s.Node]
	}
	return f
}

// beyondDaemons reports whether the pve-ha-go daemons have no way to make the reason visible:
//   - Perl daemons publish no reasons. That is not a fault, so it is not counted.
//   - A node that has never written its status is indistinguishable from a Perl node.
//   - Nothing can be published while pmxcfs delivers no writes.
//   - ha-manager recognizes a dead daemon only by the timestamp in its status, which takes time and
//     fails if the clocks differ.
func (f reasonFacts) beyondDaemons(lrm *ha.LRMStatus) bool {
	master := f.c.byName[f.status.MasterNode]
	perlLRM := f.host.stacks[nameLRM] == Perl
	_, answered := lrm.Results[f.entry.UID]
	turnOfMaster := master != nil && (answered || !f.isTurnOfLRM())
	switch {
	case perlLRM && f.present(f.host) && f.isTurnOfLRM():
		return true
	case f.host.lrm != nil && f.host.lrm.Frozen() && f.isTurnOfLRM() && ha.Epoch(f.viewer.clocks.wall().Unix())-lrm.Timestamp <= 22:
		return true // it is suspended, and its next status is not due yet
	case f.status.Proofs == nil && (perlLRM || lrm.Guests == nil || turnOfMaster):
		return true
	}
	return !f.viewer.emu.Writable() || f.skewed(f.host) || master != nil && f.skewed(master)
}

func (f reasonFacts) isTurnOfLRM() bool {
	return f.entry.State.KeepsWatchdog()
}

func (f reasonFacts) skewed(n *node) bool {
	return f.present(n) && (n.clocks.skew-f.viewer.clocks.skew).Abs() > skewLimit
}

// present reports whether a node is in the viewer's partition.
func (f reasonFacts) present(n *node) bool {
	return n.power && n.emu.Member() && slices.Contains(f.viewer.emu.Online(), n.name)
}

// works reports whether a daemon is in a state, and nothing keeps it from its rounds and its writes.
func (f reasonFacts) works(d *daemon, state string) bool {
	if d == nil || d.state == nil || d.Frozen() || d.stopping || d.state() != state {
		return false
	}
	n := d.node
	return f.present(n) && n.emu.Writable() && n.delay == 0 && max(n.stalledUntil, n.hangsUntil, n.writesFailUntil) <= f.c.loop.Now()
}

func (f reasonFacts) lrmWorks(n *node) bool { return f.works(n.lrm, string(ha.LRMActive)) }

// mayBeSilent reports whether a node may be unable to answer the LRM of the service.
func (f reasonFacts) mayBeSilent(n *node) bool {
	answers := f.lrmWorks(n) || f.works(n.lrm, string(ha.LRMWaitForAgentLock))
	return !answers || n.stacks[nameLRM] == Perl
}

// anyNamed reports whether one of the nodes that a wait names passes a test.
func (f reasonFacts) anyNamed(w ha.Wait, test func(*node) bool) bool {
	return slices.ContainsFunc(w.Names(), func(name string) bool { return f.c.byName[name] != nil && test(f.c.byName[name]) })
}

func (f reasonFacts) hasWorker(own bool) bool {
	return f.host.power && slices.ContainsFunc(f.host.orders.all, func(x *order) bool { return x.worker != nil && (x.SID == f.sid) == own })
}

// supports reports whether the facts are consistent with a published reason. Every kind needs its
// own case, so a new kind fails the audit until it is added here.
func (f reasonFacts) supports(w ha.Wait) bool {
	state := f.entry.State
	switch w.For {
	case ha.WaitLock: // the LRM looks again only once in a minute
		return f.c.loop.Now()-f.a.reasons.lockSeen[heldLock{f.sid, w.What}] <= time.Minute
	case ha.WaitGuest:
		return f.a.policies.hasPolicies() && f.status.ServiceStatus[ha.SID(w.What)] != nil
	case ha.WaitNode:
		return f.anyNamed(w, func(n *node) bool { return n.hasProcess(f.sid) || f.mayBeSilent(n) || n.worksOn(f.sid) })
	case ha.WaitCurrent, ha.WaitLists:
		return f.anyNamed(w, f.mayBeSilent) || f.mayBeSilent(f.host)
	case ha.WaitStore, ha.WaitLRM, ha.WaitAgentLock, ha.WaitStalled:
		return !f.lrmWorks(f.host)
	case ha.WaitWorker:
		return f.hasWorker(false)
	case ha.WaitTask:
		return f.hasWorker(true)
	case ha.WaitNextTry:
		return f.isTurnOfLRM() && w.Deadline != 0
	case ha.WaitTarget:
		return state == ha.Migrate && f.entry.Target == w.What
	case ha.WaitMigration:
		return f.host.husks[f.sid] != nil
	case ha.WaitShutdown:
		return f.host.units.shutdown != "" || !f.lrmWorks(f.host)
	case ha.WaitMaster:
		writes := f.c.loop.Now()-f.a.wroteAt <= 20*time.Second
		return !writes || !slices.ContainsFunc(f.c.nodes, func(n *node) bool { return f.works(n.crm, string(ha.CRMMaster)) })
	case ha.WaitConfigLock:
		return f.viewer.emu.Disk().Writer("priv/lock/domain-ha") != 0
	case ha.WaitFencing: // a pve-ha-go master must publish a deadline
		lost := !f.present(f.host) || f.status.NodeStatus[f.host.name] == ha.NodeFence
		return lost && (w.Deadline != 0 || f.status.Proofs == nil)
	case ha.WaitFenceLock:
		return f.status.NodeStatus[f.host.name] == ha.NodeFence && f.viewer.emu.Disk().Writer(f.host.lockOf(nameLRM)) != 0
	case ha.WaitFenceDevice:
		return f.status.NodeStatus[f.host.name] == ha.NodeFence && f.host.hasDevices()
	case ha.WaitProof:
		return !f.present(f.host)
	case ha.WaitRecoveryNode, ha.WaitRecoveryError:
		return state == ha.Recovery
	case ha.WaitFrozen:
		return state == ha.Freeze && !f.lrmWorks(f.host)
	case ha.WaitError, ha.WaitRetry:
		return state == ha.Error
	case ha.WaitDisarmed:
		return f.status.Disarm != nil
	case ha.WaitClusterOff, ha.WaitClusterStart:
		return f.status.Cluster() != nil
	case ha.WaitStop: // the simulated agent does not verify stops
	case ha.WaitAPI, ha.WaitQuorum: // the simulation has no API, and the viewer has quorum
	}
	return false
}
