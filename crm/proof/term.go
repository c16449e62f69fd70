package proof

import (
	"maps"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/guard"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// DeviceRetryPause is the time until the devices of a node are tried again after all tries have failed,
// where no lock can take their place, in seconds.
const DeviceRetryPause = 300

// Term is what one master knows about the death of nodes.
type Term struct {
	*Detector
	Nodes *nodestate.Tracker

	began     ha.Epoch                  // when this master took over
	since     map[string]ha.Epoch       // when this master began to fence a node
	retryAt   map[string]ha.Epoch       // when the devices of a node are tried again for a service that is not guarded
	inherited map[string]bool           // the UIDs of the services that it found in state recovery
	resets    map[string]announcedReset // by node
}

// NewTerm returns the term of a master that takes over a status. seen is what its CRM has seen before.
func NewTerm(j *Detector, status *ha.ManagerStatus, seen nodestate.LastSeen, now ha.Epoch) *Term {
	t := &Term{
		Detector: j, Nodes: nodestate.NewTracker(seen), began: now,
		since: map[string]ha.Epoch{}, retryAt: map[string]ha.Epoch{}, inherited: map[string]bool{},
		resets: map[string]announcedReset{},
	}
	for _, s := range status.ServiceStatus {
		if s.State == ha.Recovery {
			t.inherited[s.UID] = true
		}
	}
	return t
}

// Begin adds to the inputs of a round what speaks against proofs. It returns a line for the log if the
// doubt has changed.
func (t *Term) Begin(in *decide.Inputs, now ha.Epoch) (news *ha.Entry) {
	maps.DeleteFunc(t.retryAt, func(node string, _ ha.Epoch) bool { return in.Nodes.Members[node].Online })
	in.SplitBrainRisk, news = t.Doubt(in.Nodes.Members)
	if len(t.inherited) == 0 {
		return news
	}
	// The state recovery may be from a copy of the files that has won a join, after the node had come back.
	for sid, s := range in.Status.ServiceStatus {
		lrm := in.Nodes.LRMs[s.Node]
		if !t.inherited[s.UID] || !guard.MayHave(lrm, sid) {
			continue
		}
		if in.Nodes.Members[s.Node].Online || guard.Lists(lrm) && !t.MayBeDead(t.Suspect(in, in.Status, s.Node), now) {
			decide.Set(&in.Revived, sid, true)
		}
	}
	return news
}

// Suspect returns a node with the lock of its LRM. status is that of the round so far.
func (t *Term) Suspect(in *decide.Inputs, status *ha.ManagerStatus, node string) Suspect {
	h := Suspect{
		Node: node, Active: in.Nodes.Modes[node] == ha.ModeActive, Confirmed: status.Confirmed(node),
		Records: status.Fencing, promise: in.Nodes.Promise(node),
	}
	h.Plan = t.config.Plan(node, h.promise)
	h.Lock, h.lostWith = t.Watch.AgentLock(node, t.Nodes.Written(node))
	if lrm := in.Nodes.LRMs[node]; lrm != nil && t.Watch.LeftAfter(node, lrm.Timestamp) {
		h.farewell = lrm.Farewell
	}
	if reset := t.resets[node]; Acknowledges(status, node, reset.ack) {
		h.deadBy = reset.deadBy
	}
	if len(h.Plan.Levels) > 0 && !needsOff(in, status, h) {
		h.Plan.Levels, h.Plan.OffSuffices = nil, false
	}
	return h
}

// needsOff reports whether a guest of a node may run, or waits to run elsewhere until the node is dead.
// Otherwise a device would only end the guests outside of HA.
func needsOff(in *decide.Inputs, status *ha.ManagerStatus, h Suspect) bool {
	lrm := in.Nodes.LRMs[h.Node]
	for sid, s := range status.ServiceStatus {
		if s.Node != h.Node {
			continue
		}
		mayRun := lrm == nil || lrm.State != ha.LRMWaitForAgentLock && !guard.FoundStopped(lrm, sid)
		wanted := in.Services[sid].State == ha.RequestStarted && h.farewell == ""
		if mayRun || wanted || !guard.LockSuffices(s, in.SplitBrainRisk) {
			return true
		}
	}
	return false
}

// Lost reports whether an offline node is to be fenced. The first call for a node starts its fence delay.
// One that reboots gets that delay, as the shutdown policy "failover" promises. It is cut short for one that
// is dead by its promise or by the word of a person, or has switched itself off; and, where devicesCount,
// when its fence devices are due.
func (t *Term) Lost(h Suspect, cluster *ha.Cluster, now ha.Epoch) (lost, devicesCount bool) {
	if cluster.GoingDown() { // a fencing defers the disarm, so it begins only when it can end at once
		expired := t.Nodes.Away(h.Node, now) > ha.LockLifetime && t.MayBeDead(h, now)
		return cluster.Stopping() && (h.Confirmed || h.farewell != "" || t.CheckSelfFenced(h, now) || expired), false
	}
	return t.Nodes.CheckFenceDelay(h.Node, now) || h.Confirmed || h.farewell == ha.FarewellOff || t.CheckSelfFenced(h, now), true
}

// Fencing notes that a node has entered the state fence.
func (t *Term) Fencing(node string, now ha.Epoch) { t.since[node] = now }

// minFencing is [fence.MinAbsence] for a node that came back while it was to be fenced, counted
// from the begin of the fencing: its LRM reads of that within a round.
const minFencing = 110

// MayBeDead reports whether a node that is being fenced has had the time to die, so that its free lock is
// proof. For a node that was in state fence already when this master took over, the time counts
// from then. The Perl stack relies on the lock alone.
func (t *Term) MayBeDead(h Suspect, now ha.Epoch) bool {
	if h.deadBy != 0 && now >= h.deadBy {
		return true
	}
	since, known := t.since[h.Node]
	if !known {
		since = t.began
	}
	away := fence.ResetBound(h.promise)
	return h.farewell != "" || t.Nodes.Away(h.Node, now) >= away && !t.Watch.MayHaveRejoined(h.Node, away) || now-since >= minFencing
}

// Proofs returns what proves the death of a node in state fence, given how far its devices have got. With
// early its lock may be broken. late is the name of the proof if the lock is free instead. Both are "" while
// the devices have to be waited for.
func (t *Term) Proofs(h Suspect, devices fence.Outcome, now ha.Epoch) (early, late fence.Method) {
	switch {
	case h.Confirmed:
		early = fence.ByAdministrator
	case h.Plan.NeedsBoth() && devices == fence.Pending:
		return "", ""
	case h.Plan.OffSuffices && devices == fence.Confirmed:
		early = fence.ByDevice
	case t.CheckSelfFenced(h, now):
		early = fence.BySelfFencing
	}
	switch {
	case h.Plan.NeedsBoth() && devices == fence.Confirmed:
		return early, fence.ByBoth
	case h.farewell != "":
		return early, fence.ByShutdown
	}
	return early, fence.ByLock
}

// Resting reports whether the devices of a node are in the pause after [Term.Off] has given up on them.
func (t *Term) Resting(node string, now ha.Epoch) bool { return now < t.retryAt[node] }

// Devices is how far the fence devices of a node have got.
type Devices struct {
	Outcome fence.Outcome
	FoundOn bool // the device that has confirmed was seen to switch
	Spent   bool // every try has failed
}

// Off returns whether devices prove that a node is off, for a service that is not guarded. If it gives up on
// them, they rest for a while. A line for the log comes with an answer that is not believed.
func (t *Term) Off(h Suspect, d Devices, now ha.Epoch) (outcome fence.Outcome, news *ha.Entry) {
	// "fencing: both" distrusts a device that is the only witness, unless it was seen to act.
	if d.Outcome == fence.Confirmed && h.Plan.NeedsBoth() && !d.FoundOn {
		news = &ha.Entry{Level: ha.LevelNotice, Node: h.Node, Text: "fencing: with 'fencing: both', a device that finds node '" + h.Node + "' off is no proof on its own"}
	}
	if news == nil && !d.Spent {
		return d.Outcome, nil
	}
	t.retryAt[h.Node] = now + DeviceRetryPause
	return fence.Failed, news
}
