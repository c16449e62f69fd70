package invariants

import (
	"slices"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// reasonFacts is what the simulation knows about a guest that is down, independently of the waits
// that the daemons have published.
type reasonFacts struct {
	a      *Audit
	c      *cluster.Cluster
	viewer *cluster.Node // where the administrator is
	sid    ha.SID
	status *ha.ManagerStatus
	entry  ha.ServiceStatus // empty if the master has none
	host   *cluster.Node    // of the service, or else of the configuration
	config []byte           // of the guest
}

func newReasonFacts(a *Audit, viewer *cluster.Node, sid ha.SID) reasonFacts {
	f := reasonFacts{a: a, c: viewer.Cluster, viewer: viewer, sid: sid, status: a.ownStatus(viewer), host: viewer}
	for _, n := range f.c.Nodes {
		name, err := guest.ConfigName(sid, n.Name)
		f.c.Must(err)
		if text := viewer.Emu.Disk().File(name); text != nil {
			f.host, f.config = n, text
		}
	}
	if s := f.status.ServiceStatus[sid]; s != nil && s.Node != "" {
		f.entry, f.host = *s, f.c.ByName[s.Node]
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
	master := f.c.ByName[f.status.MasterNode]
	perlLRM := f.host.Stacks[cluster.NameLRM] == scenario.Perl
	_, answered := lrm.Results[f.entry.UID]
	turnOfMaster := master != nil && (answered || !f.isTurnOfLRM())
	switch {
	case perlLRM && f.present(f.host) && f.isTurnOfLRM():
		return true
	case f.isLRMSuspended() && f.isTurnOfLRM() && ha.Epoch(f.viewer.Clocks.Wall().Unix()).Sub(lrm.Timestamp) <= 22:
		return true // its next status is not due yet
	case !f.status.TracksProtection() && (perlLRM || !lrm.ListsGuests() || turnOfMaster):
		return true
	}
	return !f.viewer.Emu.Writable() || f.skewed(f.host) || master != nil && f.skewed(master)
}

// isLRMSuspended reports whether the LRM of the service can neither read nor write, because its own process or the
// pmxcfs of its node is stopped.
func (f reasonFacts) isLRMSuspended() bool {
	return f.host.LRM != nil && (f.host.LRM.Frozen() || f.host.StallEnd() > f.c.Loop.Now())
}

func (f reasonFacts) isTurnOfLRM() bool {
	return f.entry.State.KeepsWatchdog()
}

// skewed reports whether the viewer judges the timestamps of a node by a different clock. It does so for every node that it
// sees online, even one whose pmxcfs has stopped exchanging files.
func (f reasonFacts) skewed(n *cluster.Node) bool {
	isOnline := n.Power && slices.Contains(f.viewer.Emu.Online(), n.Name)
	return isOnline && (n.Clocks.Skew-f.viewer.Clocks.Skew).Abs() > skewLimit
}

// present reports whether a node is in the viewer's partition.
func (f reasonFacts) present(n *cluster.Node) bool {
	return n.Power && n.Emu.Member() && slices.Contains(f.viewer.Emu.Online(), n.Name)
}

// works reports whether a daemon is in a state, and nothing keeps it from its rounds and its writes.
func (f reasonFacts) works(d *cluster.Daemon, state string) bool {
	if d == nil || d.State == nil || d.Frozen() || d.Stopping || d.State() != state {
		return false
	}
	n := d.Host
	return f.present(n) && n.Emu.Writable() && n.Delay == 0 && max(n.StallEnd(), n.WritesFailUntil) <= f.c.Loop.Now()
}

func (f reasonFacts) lrmWorks(n *cluster.Node) bool { return f.works(n.LRM, string(ha.LRMActive)) }

// mayBeSilent reports whether a node may be unable to answer the LRM of the service.
func (f reasonFacts) mayBeSilent(n *cluster.Node) bool {
	answers := f.lrmWorks(n) || f.works(n.LRM, string(ha.LRMWaitForAgentLock))
	return !answers || n.Stacks[cluster.NameLRM] == scenario.Perl
}

// anyNamed reports whether one of the nodes that a wait names passes a test.
func (f reasonFacts) anyNamed(w ha.Wait, test func(*cluster.Node) bool) bool {
	return slices.ContainsFunc(w.Names(), func(name string) bool { return f.c.ByName[name] != nil && test(f.c.ByName[name]) })
}

func (f reasonFacts) hasWorker(own bool) bool {
	return f.host.Power && slices.ContainsFunc(f.host.Workers.All, func(x *cluster.Job) bool { return x.Worker != nil && (x.SID == f.sid) == own })
}

// supports reports whether the facts are consistent with a published reason. Every kind needs its
// own case, so a new kind fails the audit until it is added here.
func (f reasonFacts) supports(w ha.Wait) bool {
	state := f.entry.State
	switch w.For {
	case ha.WaitLock: // the LRM looks again only once in a minute
		return f.c.Loop.Now()-f.a.reasons.lockSeen[heldLock{f.sid, w.What}] <= time.Minute
	case ha.WaitGuest:
		return f.a.policies.hasPolicies() && f.status.ServiceStatus[ha.SID(w.What)] != nil
	case ha.WaitNode:
		return f.anyNamed(w, func(n *cluster.Node) bool { return n.HasProcess(f.sid) || f.mayBeSilent(n) || n.WorksOn(f.sid) })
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
		return f.host.IdleQEMUs[f.sid] != nil
	case ha.WaitShutdown:
		return f.host.Units.Shutdown != "" || !f.lrmWorks(f.host)
	case ha.WaitMaster:
		writes := f.c.Loop.Now()-f.a.wroteAt <= 20*time.Second
		return !writes || !slices.ContainsFunc(f.c.Nodes, func(n *cluster.Node) bool { return f.works(n.CRM, string(ha.CRMMaster)) })
	case ha.WaitConfigLock:
		return f.viewer.Emu.Disk().Writer("priv/lock/domain-ha") != 0
	case ha.WaitFencing: // a pve-ha-go master must publish a deadline
		lost := !f.present(f.host) || f.status.NodeStatus[f.host.Name] == ha.NodeFence
		return lost && (w.Deadline != 0 || !f.status.TracksProtection())
	case ha.WaitFenceLock:
		return f.status.NodeStatus[f.host.Name] == ha.NodeFence && f.viewer.Emu.Disk().Writer(f.host.LockOf(cluster.NameLRM)) != 0
	case ha.WaitFenceDevice:
		return f.status.NodeStatus[f.host.Name] == ha.NodeFence && f.host.HasDevices()
	case ha.WaitConfirmation:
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
	case ha.WaitObstacle: // the LRM learns of its end only by the next start
		return f.host.HadObstacle(f.sid, overdueLimit*time.Second)
	case ha.WaitDisks:
		return f.c.HasLocalData(f.sid) && f.anyNamed(w, func(n *cluster.Node) bool { return n != f.host })
	case ha.WaitUnfit:
		return !f.host.CanRunGuests() || !f.lrmWorks(f.host)
	case ha.WaitProcesses: // the simulation has no task limit
	case ha.WaitStop: // the simulated agent does not verify stops
	case ha.WaitAPI, ha.WaitQuorum: // the simulation has no API, and the viewer has quorum
	}
	return false
}
