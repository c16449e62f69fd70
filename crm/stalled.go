package crm

import (
	"fmt"
	"maps"
	"slices"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/platform"
	"pveha/internal/safety"
)

// A node can be a member and yet be unable to work. If the disk under pmxcfs is full, for example, the watchdog resets
// the node. It rejoins with quorum, but none of its writes succeeds. It is never lost, so its guests would stay down.
//
// Such a member is stalled. The guest reports show that it has booted since its LRM last wrote, because they do not
// need the disk. The master then fences it by its lock. Without reports, as with a Perl LRM, the master cannot tell
// whether the guests still run, and only notifies the administrator.

// silenceNoticeDelay is for how many seconds the LRM of a member must be silent if no boot is known. An open watchdog
// would have reset the node by then.
const silenceNoticeDelay = ha.LockLifetime

// stalledRecoveryTime is after how many seconds of silence a member that has booted is expected to be fenced.
const stalledRecoveryTime = nodestate.FenceDelay + ha.LockLifetime + fence.RoundTime

// stalledMembers watches the members whose LRM is silent.
type stalledMembers struct {
	env      Env
	silences map[string]*silentMember
}

// silentMember is a member whose LRM has done nothing for some time.
type silentMember struct {
	since     ha.Instant // by the monotonic clock
	booted    bool       // it has booted since its LRM wrote
	idle      bool       // it has not booted, but had no guest when its LRM wrote
	stamp     ha.Epoch   // of its agent lock
	keepsLock bool       // the silence counts from a refresh of that lock, so no fencing is expected
	notified  bool
}

// update fills in [decide.Inputs.Stalled] and [decide.Inputs.Dormant]. A booting node gets the usual fence delay to start its LRM.
func (m *stalledMembers) update(in *decide.Inputs) {
	now := m.env.Monotonic()
	earlier := m.silences
	m.silences = nil
	for _, node := range slices.Sorted(maps.Keys(in.Nodes.LRMs)) {
		lrm := in.Nodes.LRMs[node]
		if !in.Nodes.Members[node].Online || !in.Nodes.Silent(node) {
			continue
		}
		booted := m.env.HasBootedSince(node, lrm)
		if !awaitsLRM(in.Status, node, booted) {
			continue
		}
		stamp, err := m.env.AgentLockStamp(node)
		if err != nil {
			continue
		}
		s := earlier[node]
		refreshedLock := s != nil && stamp != 0 && stamp != s.stamp
		if s == nil || s.booted != booted || refreshedLock {
			s = &silentMember{since: now, booted: booted, stamp: stamp, keepsLock: refreshedLock, notified: s != nil && s.notified}
		}
		lazymap.Set(&m.silences, node, s)
		switch silence := now.Sub(s.since); {
		case booted && silence >= nodestate.FenceDelay:
			lazymap.Set(&in.Stalled, node, true)
			m.notify(node, s)
		case isIdle(lrm) && silence >= nodestate.FenceDelay:
			s.idle = true
			lazymap.Set(&in.Dormant, node, true)
			m.notify(node, s)
		case silence >= silenceNoticeDelay:
			m.notify(node, s)
		}
	}
}

// isIdle reports whether an LRM had neither a guest nor a watchdog when it last wrote its status.
func isIdle(lrm *ha.LRMStatus) bool {
	return lrm.ReportsFitness() && lrm.Mode == ha.ModeActive && lrm.WatchdogClosed && lrm.ListsGuests() && len(lrm.Guests) == 0
}

// awaitsLRM reports whether a node has a service whose guest may be down for want of an LRM. A frozen guest keeps
// running when its LRM is stopped, but not through a boot.
func awaitsLRM(status *ha.ManagerStatus, node string, booted bool) bool {
	if status.Disarm != nil {
		return false
	}
	for _, s := range status.ServiceStatus {
		frozenThroughBoot := s.State == ha.Freeze && booted
		needsLRM := s.State.KeepsWatchdog() || s.State == ha.Fence || frozenThroughBoot
		if s.Node == node && needsLRM {
			return true
		}
	}
	return false
}

// addWaits gives the reason why the guests of such members are down. A service that is being fenced keeps its deadline.
func (m *stalledMembers) addWaits(waits map[ha.SID]ha.Wait, status *ha.ManagerStatus, in *decide.Inputs) {
	if len(m.silences) == 0 {
		return
	}
	for sid, s := range status.ServiceStatus {
		wanted := s.State != ha.Error && in.Services[sid].State == ha.RequestStarted
		recoverable := s.State != ha.Freeze && safety.LockSuffices(s, in.SplitBrainRisk)
		switch {
		case !wanted || !m.hasBooted(s.Node) || waits[sid].Holds():
		case recoverable && !m.silences[s.Node].keepsLock:
			waits[sid] = ha.WaitStalled.Until(m.silences[s.Node].since+stalledRecoveryTime, s.Node)
		default:
			waits[sid] = ha.WaitStalled.UntilEvent(s.Node)
		}
	}
}

// hasBooted reports whether a silent member is known to have booted, so that its guests are down.
func (m *stalledMembers) hasBooted(node string) bool {
	return m.silences[node] != nil && m.silences[node].booted
}

// notify tells the administrator once.
func (m *stalledMembers) notify(node string, s *silentMember) {
	if s.notified {
		return
	}
	s.notified = true
	n := Notice{Master: m.env.NodeName(), Type: decide.NoticeHealth, Subject: fmt.Sprintf("node '%s' is a cluster member, but its LRM does not work", node)}
	harm := platform.Text("Its {guests} may be down, and are not recovered")
	if s.booted {
		harm = platform.Text("The node has booted, so its {guests} are down. Those that its watchdog protected are recovered elsewhere")
	} else if s.idle {
		harm = platform.Text("The {guests} that it has not started are recovered elsewhere")
	}
	n.Text = fmt.Sprintf("%s. %s. %s.", n.Subject, harm, ha.WaitStalled.UntilEvent(node).Remedy(node))
	m.env.Log(ha.Entry{Level: ha.LevelErr, Node: node, Text: n.Text})
	m.env.Announce(n)
}
