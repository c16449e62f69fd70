package fence

import (
	"maps"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/safety"
)

// Term is what one master remembers about lost nodes, from its takeover until it loses the manager lock.
type Term struct {
	Detector *Detector
	Nodes    *nodestate.Tracker

	began        ha.Instant                // when this master took over
	fencingSince map[string]ha.Instant     // when this master began to fence a node
	retryAt      map[string]ha.Instant     // when the devices of a node are tried again for [GoalPowerOff]
	poweringOff  map[string]bool           // the nodes whose devices work for that goal in this round
	inherited    map[string]bool           // the UIDs of the services that it found in state recovery
	resets       map[string]announcedReset // by node
}

// Cluster is the part of a round's snapshot that fencing depends on.
type Cluster struct {
	Status   *ha.ManagerStatus // as the round has decided it so far
	Nodes    *nodestate.View
	Services map[ha.SID]ha.ServiceConfig
	Records  map[string]ha.FenceRecord // what fence devices have done, by node
	// Down has the offline nodes that the sync barrier knows to run no protected guest. Its evidence may be older
	// than this CRM.
	Down map[string]bool
}

// NewTerm returns the term of a master that takes over a status. seen is what its CRM has seen before.
func NewTerm(d *Detector, status *ha.ManagerStatus, seen nodestate.LastSeen, now ha.Instant) *Term {
	t := &Term{
		Detector:     d,
		Nodes:        nodestate.NewTracker(seen),
		began:        now,
		fencingSince: map[string]ha.Instant{},
		retryAt:      map[string]ha.Instant{},
		poweringOff:  map[string]bool{},
		inherited:    map[string]bool{},
		resets:       map[string]announcedReset{},
	}
	for _, s := range status.ServiceStatus {
		if s.State == ha.Recovery {
			t.inherited[s.UID] = true
		}
	}
	return t
}

// BeginRound returns why the offline nodes may have quorum too, or "".
func (t *Term) BeginRound(members Members) (splitBrainRisk string) {
	clear(t.poweringOff)
	maps.DeleteFunc(t.retryAt, func(node string, _ ha.Instant) bool { return members[node].Online })
	t.Detector.updateRisk(members)
	return t.Detector.risk
}

// Revived returns the services in state recovery whose guest may be running on its old node again.
//
// This master has not seen the fencing behind a state recovery that it inherited. The state may come from a stale
// copy of the files that replaced the newer one in a join, after the node had returned and started the guest.
func (t *Term) Revived(c Cluster, now ha.Instant) map[ha.SID]bool {
	if len(t.inherited) == 0 {
		return nil
	}
	revived := map[ha.SID]bool{}
	for sid, s := range c.Status.ServiceStatus {
		lrm := c.Nodes.LRMs[s.Node]
		if !t.inherited[s.UID] || !safety.MayHaveGuest(lrm, sid) {
			continue
		}
		switch {
		case c.Nodes.Members[s.Node].Online:
			revived[sid] = true
		case lrm.ListsGuests() && !t.hadTimeToReset(t.suspect(c, s.Node), now): // it was back, and has left again
			revived[sid] = true
		}
	}
	return revived
}

// CheckLost reports whether an offline node has been away for long enough to be fenced.
//
// A node gets the fence delay, so that a reboot causes no recovery. The delay ends early if the node is known to
// be down, or if its fence devices are due. For a node that was never seen online, it starts with the first call.
func (t *Term) CheckLost(c Cluster, node string, now ha.Instant) bool {
	s := t.suspect(c, node)
	if cluster := c.Status.Cluster(); cluster.GoingDown() {
		return cluster.Stopping() && t.checkFencedAtOnce(s, now)
	}
	switch {
	case t.Nodes.CheckFenceDelay(node, now):
		return true
	case s.Confirmed:
		return true
	case s.down && s.Active && t.Detector.risk == "": // a node that was rebooting may be down after seconds
		return true
	case s.cleanShutdown == ha.FarewellOff && !t.riskMayPass(node, now): // it will not come back by itself
		return true
	case t.Detector.CheckSelfFenced(s, now):
		return true
	}
	return t.Detector.checkPowerOffDue(s, now)
}

// checkFencedAtOnce reports whether a fencing that begins now would end in the same round. No other one begins during
// a cluster shutdown, because it would defer the disarm.
func (t *Term) checkFencedAtOnce(s Suspect, now ha.Instant) bool {
	lockHasExpired := t.Nodes.Away(s.Node, now) > ha.LockLifetime && t.hadTimeToReset(s, now)
	knownToBeOff := s.Confirmed || s.cleanShutdown != ""
	return knownToBeOff || t.Detector.CheckSelfFenced(s, now) || lockHasExpired
}

// riskSettleTime is for how many seconds pmxcfs may show a node as offline that has just brought its vote.
const riskSettleTime = 5

// riskMayPass reports whether a split-brain risk may only reflect a membership that is still forming. The
// administrator should not be called for that.
func (t *Term) riskMayPass(node string, now ha.Instant) bool {
	since, _ := t.Detector.Watch.Absent(node)
	return t.Detector.risk != "" && now.Sub(since) < riskSettleTime
}

// Start returns the attempt that serves a request.
func (t *Term) Start(r Request, c Cluster, now ha.Instant) *Attempt {
	if r.Began {
		t.fencingSince[r.Node] = now
	}
	s := t.suspect(c, r.Node)
	switch r.Goal {
	case GoalPowerOff:
		s.Plan = t.plan(c, s, true)
	case GoalAgentLock:
		s.devicesAreLastResort = t.poweringOff[r.Node] && !s.Plan.LastResort && len(t.Detector.config.Withheld(r.Node)) > 0
	case GoalLost, goalManagerLock, goalAbsentOff:
	}
	return &Attempt{detector: t.Detector, term: t, goal: r.Goal, suspect: s}
}

// PoweringOff reports whether the devices of a node are working for [GoalPowerOff] in this round.
func (t *Term) PoweringOff(node string) bool { return t.poweringOff[node] }

// suspect collects what is known of a node and of the lock of its LRM.
func (t *Term) suspect(c Cluster, node string) Suspect {
	watch := t.Detector.Watch
	active := c.Nodes.Modes[node] == ha.ModeActive
	s := Suspect{
		Node:      node,
		Active:    active,
		Confirmed: c.Status.Confirmed(node),
		Records:   c.Records,
		online:    c.Nodes.Members[node].Online,
		planned:   !active,
		timeouts:  c.Nodes.SelfFencingTimeouts(node),
	}
	s.Lock, s.lostWithLock = watch.AgentLock(node, t.Nodes.Written(node))
	lrm := c.Nodes.LRMs[node]
	// A Perl LRM starts guests without the sync barrier, so a return of a moment could be enough for that.
	s.down = c.Down[node] && lrm.ListsGuests()
	if lrm != nil && t.isLastStatus(s, lrm) {
		s.cleanShutdown = lrm.Farewell
	}
	if lrm != nil && acknowledges(c.Status, node, lrm.Answer.Fence) {
		s.ack = lrm.Answer.Fence
	}
	if reset := t.resets[node]; acknowledges(c.Status, node, reset.ack) {
		s.resetBy = reset.resetBy
	}
	s.Plan = t.plan(c, s, false)
	return s
}

// isLastStatus reports whether an offline node has run no guest since its LRM wrote a status, and this CRM has seen it
// online at that time. If its departure has ended the quorum, only the sync barrier knows that it has not been back.
//
// A node that this CRM has never seen keeps its fence delay, because it may be slower to boot after a cold start.
func (t *Term) isLastStatus(s Suspect, lrm *ha.LRMStatus) bool {
	watch := t.Detector.Watch
	stayedDown := s.down && watch.JoinedBefore(s.Node, lrm.Timestamp)
	return stayedDown || watch.LeftAfter(s.Node, lrm.Timestamp)
}

// plan is [Detector.plan], without the devices if no guest needs them.
func (t *Term) plan(c Cluster, s Suspect, needsDevice bool) Plan {
	p := t.Detector.plan(s.Node, s.timeouts, needsDevice)
	if len(p.Levels) > 0 && !t.needsOff(c, s) {
		return Plan{SelfFenceTime: p.SelfFenceTime}
	}
	return p
}

// needsOff reports whether a guest of a node may be running, or waits for the fencing to run elsewhere.
// Otherwise a power-off would only kill the guests that HA does not manage.
func (t *Term) needsOff(c Cluster, suspect Suspect) bool {
	lrm := c.Nodes.LRMs[suspect.Node]
	for sid, s := range c.Status.ServiceStatus {
		if s.Node != suspect.Node {
			continue
		}
		lrmWasIdle := lrm != nil && lrm.State == ha.LRMWaitForAgentLock
		mayRun := !lrmWasIdle && !safety.FoundStopped(lrm, sid)
		wanted := c.Services[sid].State == ha.RequestStarted && suspect.cleanShutdown == ""
		if mayRun || wanted || !safety.LockSuffices(s, t.Detector.risk) {
			return true
		}
	}
	return false
}

// minFencing replaces [MinAbsence] for a node that has rejoined during its fencing. It counts from the start of
// the fencing. An LRM reads the status before each full round's refresh, and refreshes nothing once it has read the state fence. So
// its last refresh begins at most 10 seconds later, however late the node returns, and 92 seconds and the [Margin] remain. One that
// cannot read the status goes on refreshing its lock, which is then not free.
const minFencing = 110

// hadTimeToReset reports whether the watchdog of a node has had the time to reset it. Only then does a free lock
// count, because a lock can expire early, see [MinAbsence]. The Perl stack relies on the lock alone.
//
// For a node that was already in state fence when this master took over, the time counts from the takeover.
func (t *Term) hadTimeToReset(s Suspect, now ha.Instant) bool {
	if s.resetBy != 0 && now >= s.resetBy {
		return true
	}
	since, known := t.fencingSince[s.Node]
	if !known {
		since = t.began
	}
	bound := ResetBound(s.timeouts)
	stayedAway := t.Nodes.Away(s.Node, now) >= bound && !t.Detector.Watch.MayHaveRejoined(s.Node, bound)
	knownToBeDown := s.cleanShutdown != "" || s.down
	fencedForLong := now.Sub(since) >= minFencing
	return knownToBeDown || stayedAway || fencedForLong
}

// devicesPaused reports whether the devices of a node are in their [deviceRetryPause].
func (t *Term) devicesPaused(node string, now ha.Instant) bool { return now < t.retryAt[node] }
