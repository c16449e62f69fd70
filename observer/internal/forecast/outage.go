package forecast

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// ending is how the Perl stack has ended an outage.
type ending int

const (
	pending   ending = iota
	harmless         // the guests have kept running, or none is wanted
	moved            // the master has recovered them on other nodes
	restarted        // the node has booted, and has started them itself
)

// outage is what was observed of a node whose guests may be down.
type outage struct {
	node  string
	began ha.Instant // by the monotonic clock, as all times here
	// sinceQuorum means that it began when the observer's node got quorum, and not when this node left.
	sinceQuorum bool
	// joinedLate means that a master was running then, so that the time of a fencing is not known.
	joinedLate bool

	// services are those of the node that are wanted started, as they were first seen.
	services map[ha.SID]*ha.ServiceStatus
	before   *ha.LRMStatus // the last status from before the outage
	written  ha.Instant    // when that was
	booted   bool          // an LRM has started since
	bootedAt ha.Instant
	absent   []string // the nodes that an administrator would have had to confirm off before any start

	end   ending
	ended ha.Instant
	sids  []ha.SID // that were moved or restarted
}

func newOutage(node string, s *Sample) *outage {
	before := s.lrm(node)
	return &outage{node: node, began: s.At, services: map[ha.SID]*ha.ServiceStatus{}, before: before, written: s.monotonic(before.Timestamp)}
}

func newOutageSinceQuorum(node string, s *Sample) *outage {
	o := newOutage(node, s)
	o.sinceQuorum = true
	// The LRM may have been quicker than the observer.
	if s.online(node) && isStarting(o.before) && s.Wall.Sub(o.before.Timestamp) <= recentStatus {
		o.booted = true
		o.bootedAt = s.At
	}
	return o
}

// isStarting reports whether a status is that of a new LRM, given that its node has services.
func isStarting(lrm *ha.LRMStatus) bool {
	return lrm.State == ha.LRMWaitForAgentLock && lrm.Mode == ha.ModeActive
}

// hasEnded reports whether an LRM has announced its end.
func hasEnded(lrm *ha.LRMStatus) bool {
	return lrm.Mode == ha.ModeRestart || lrm.Mode == ha.ModeShutdown
}

// follow notes what the node and the Perl master have done.
func (o *outage) follow(s *Sample) {
	lrm := s.lrm(o.node)
	isBack := s.online(o.node) && lrm.Timestamp != o.before.Timestamp && !hasEnded(lrm)
	if isBack && !o.booted && (isStarting(lrm) || hasEnded(o.before)) {
		o.booted = true
		o.bootedAt = s.At
	}
	if o.end != pending {
		return
	}
	o.noteServices(s)
	var elsewhere, started []ha.SID
	for _, sid := range slices.Sorted(maps.Keys(o.services)) {
		switch entry := s.Status.ServiceStatus[sid]; {
		case entry == nil: // while HA is disarmed
		case entry.Node != o.node:
			elsewhere = append(elsewhere, sid)
		case entry.State == ha.Started:
			started = append(started, sid)
		}
	}
	isWorking := isBack && lrm.State == ha.LRMActive && len(started) > 0
	switch {
	case len(elsewhere) > 0:
		o.finish(moved, elsewhere, s)
	case isWorking && o.booted:
		o.finish(restarted, started, s)
	case isWorking, len(o.services) == 0, isBack && s.Status.Disarm != nil:
		o.finish(harmless, nil, s)
	}
}

// noteServices adds the services that the node has now, and drops those that need no recovery.
func (o *outage) noteServices(s *Sample) {
	for sid, entry := range s.Status.ServiceStatus {
		if entry.Node == o.node && o.services[sid] == nil {
			o.services[sid] = entry.Clone()
		}
	}
	maps.DeleteFunc(o.services, func(sid ha.SID, first *ha.ServiceStatus) bool {
		entry := history.EntryOf(s.Status.ServiceStatus[sid])
		migrated := first.Target != "" && entry.Node == first.Target && s.At.Sub(o.began) <= recentStatus
		return s.Services[sid].State != ha.RequestStarted || entry.State == ha.Error || migrated
	})
}

func (o *outage) finish(end ending, sids []ha.SID, s *Sample) {
	o.end = end
	o.ended = s.At
	o.sids = sids
}

func (o *outage) recovery(soonest, latest *recovery, now ha.Instant) history.Recovery {
	return history.Recovery{
		Node: o.node, SIDs: o.sids, Perl: o.ended.Sub(o.began), Restarted: o.end == restarted, SinceQuorum: o.sinceQuorum,
		Native: soonest.at.Sub(o.began), NativeAtMost: max(soonest.at, latest.at).Sub(o.began), Method: string(soonest.method),
		Ago: now.Sub(o.ended),
	}
}

func (o *outage) intervention(cause history.InterventionCause, confirm []string, now ha.Instant) history.Intervention {
	return history.Intervention{
		Node: o.node, SIDs: o.sids, Perl: o.ended.Sub(o.began), SinceQuorum: o.sinceQuorum, Cause: cause, Confirm: confirm, Ago: now.Sub(o.ended),
	}
}
