package perllrm

import (
	"fmt"
	"maps"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/order"
)

// This file holds back starts and stops that an order policy asks to wait. The master knows nothing of it:
// to the master it is an order that takes long. So it works under any master, and touches no rule of fencing.

// turns is what the LRM knows about the order of its guests.
type turns struct {
	began  ha.Epoch // when this LRM did, by the wall clock
	plan   *order.Plan
	queues [2]order.Queue       // by way
	held   map[ha.SID]ha.SID    // for whom a guest waits
	went   map[ha.SID]string    // the UID of the last order that had its turn: it does not wait again if it is repeated
	rising map[ha.SID]*ha.Epoch // guests that are not ready, and since when they run; nil: they do not
	own    map[ha.SID]ha.Turn   // as published
	wanted map[ha.SID]ha.ServiceConfig
	policy func(ha.SID) string // the ID of a guest's order policy
}

// readPlan reads the policies. They go by the services that were read last, which matters only if there are any.
func (l *LRM) readPlan() {
	if !l.cfg.native() {
		return
	}
	applied := l.env.Policies()
	if len(applied.Members) > 0 {
		if services, _, err := l.env.Services(); err == nil {
			l.turns.wanted = services
		}
		applied = l.env.Policies()
	}
	l.turns.plan = &applied.Plan
	l.turns.policy = func(sid ha.SID) string {
		if p := applied.Order[sid]; p != nil {
			return p.ID
		}
		return ""
	}
}

// takeTurns decides which orders of the master have to wait in this round, and how far the guests are.
// It reports whether there is news for other nodes.
func (l *LRM) takeTurns() (news bool) {
	l.readPlan()
	t, before := &l.turns, l.turns.own
	if len(t.plan.SIDs()) == 0 {
		t.queues, t.held, t.rising, t.own = [2]order.Queue{}, nil, nil, nil
		return len(before) > 0
	}
	var want [2][]ha.SID
	rising := map[ha.SID]*ha.Epoch{}
	t.own = map[ha.SID]ha.Turn{}
	for _, sid := range t.plan.SIDs() {
		s := l.services[sid]
		if s == nil || s.Node != l.env.NodeName() {
			continue
		}
		_, answered := l.orders.results[s.UID]
		open := !answered && t.went[sid] != s.UID && l.orders.queue[sid] == nil
		if s.State == ha.RequestStop && open && l.stopMayWait(sid, s) {
			want[order.Down] = append(want[order.Down], sid)
		}
		if since, unready := t.rising[sid]; s.State == ha.Migrate && unready && since == nil { // as after a failed start
			rising[sid], t.own[sid] = nil, ha.Turn{Stage: ha.StageStarting}
		}
		if s.State != ha.Started {
			continue
		}
		if stage := l.rise(sid, s, rising); stage != "" {
			t.own[sid] = ha.Turn{Stage: stage}
		}
		if open && l.isDown(sid, s.Running) {
			want[order.Up] = append(want[order.Up], sid)
		}
	}
	t.rising = rising
	maps.DeleteFunc(t.went, func(sid ha.SID, uid string) bool { return l.services[sid] == nil || l.services[sid].UID != uid })
	l.hold(want)
	return !maps.Equal(before, t.own)
}

// stopMayWait reports whether the stop of a guest can be held back. A hard stop is meant to be at once,
// and in a shutdown of the cluster the master keeps the order.
func (l *LRM) stopMayWait(sid ha.SID, s *ha.ServiceStatus) bool {
	alive, known := l.env.GuestAlive(sid)
	return (alive || !known) && s.Timeout != "0" && !l.cluster.Stopping()
}

// isDown reports whether a guest that is to run does not. running tells that the master knows that it ran.
func (l *LRM) isDown(sid ha.SID, running bool) bool {
	if alive, known := l.env.GuestAlive(sid); known {
		return !alive
	}
	result, answered := l.orders.results[l.services[sid].UID]
	return !running && (!answered || result.ExitCode != ha.ExitSuccess)
}

// rise returns how far a local guest is that is to run, and notes it in rising unless it is ready. One that
// this LRM has never seen down is ready.
func (l *LRM) rise(sid ha.SID, s *ha.ServiceStatus, rising map[ha.SID]*ha.Epoch) ha.Stage {
	t, now := &l.turns, l.env.Monotonic()
	since, unready := t.rising[sid]
	if j := l.orders.queue[sid]; l.isDown(sid, s.Running) || unready && since == nil && j != nil && j.running {
		rising[sid] = nil
		return ha.StageStarting
	}
	if !unready {
		return ""
	}
	if since == nil {
		since = &now
	}
	g, _ := t.plan.Guest(sid)
	switch {
	case now-*since < min(g.Up, order.MaxWait):
		rising[sid] = since
		return ha.StagePause
	case now-*since < g.Up+t.plan.AgentWait(sid) && t.plan.AgentWait(sid) > 0 && !l.env.AgentAnswers(sid):
		rising[sid] = since
		return ha.StageAgent
	}
	return ""
}

// hold asks the queues about the guests that want to go, and says what has changed.
func (l *LRM) hold(want [2][]ha.SID) {
	t, held := &l.turns, map[ha.SID]ha.SID{}
	view := turnView{LRM: l, statuses: map[string]*ha.LRMStatus{}}
	for way, stage := range []func(ha.SID) ha.Stage{order.Up: view.up, order.Down: view.down} {
		verdicts := t.queues[way].Decide(t.plan, order.Way(way), l.env.Monotonic(), want[way], stage)
		for _, sid := range want[way] {
			v := verdicts[sid]
			if v.For != "" {
				held[sid] = v.For
			} else {
				t.went[sid] = l.services[sid].UID
			}
			l.tellTurn(sid, order.Way(way), v)
		}
	}
	for sid, other := range held {
		t.own[sid] = ha.Turn{Stage: ha.StageWaiting, For: other}
	}
	t.held = held
}

// tellTurn logs and records when a guest begins to wait, and when it gives up.
func (l *LRM) tellTurn(sid ha.SID, way order.Way, v order.Verdict) {
	goes, through := "starts", "is ready"
	if way == order.Down {
		goes, through = "stops", "has stopped"
	}
	level, text := ha.LevelInfo, ""
	switch waited := l.turns.held[sid] != ""; {
	case v.For != "" && !waited:
		text = fmt.Sprintf("%s waits until %s %s", sid, v.For, through)
	case v.GaveUp != "" && waited:
		level, text = ha.LevelWarning, fmt.Sprintf("%s waits no longer for %s, and %s", sid, v.GaveUp, goes)
	default:
		return
	}
	l.log(level, sid, "order: %s", text)
	l.cfg.Record.Remark(sid, history.Remark{Subject: history.SubjectOrder, Policy: l.turns.policy(sid), Text: text})
}

// nextTurn returns when the LRM has to look again because a guest waits or is not ready. No event tells
// that a pause is over, or what another LRM has published.
func (l *LRM) nextTurn(until ha.Epoch) ha.Epoch {
	if !l.holdsLock() {
		return until
	}
	for sid, turn := range l.turns.own {
		if s := l.services[sid]; turn.Stage != ha.StageStarting || s != nil && l.orders.queue[sid] == nil && !l.isDown(sid, s.Running) {
			return min(until, l.env.Monotonic()+1)
		}
	}
	return until
}
