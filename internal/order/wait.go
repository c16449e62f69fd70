package order

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
)

// MaxWait is the longest time that a start or a stop is held back, in seconds, whatever it waits for.
const MaxWait = 3600

// Way is up or down.
type Way int

// The ways.
const (
	Up   Way = iota // a guest starts after those that it needs
	Down            // and stops before them
)

// Queue decides which guests have to wait on their way. The zero value is ready for use.
//
// A guest waits for another for its timeout. That time does not run while the other waits itself or has
// its pause. So a long row keeps its order, and a broken guest costs all behind it one timeout.
//
// But a tenant can give any number of guests any rank and pause, see [TenantSets]. So their pauses count, and
// all of them together cost a guest that does not name them one timeout.
type Queue struct {
	waited map[ha.SID]ha.Seconds // for a guest, since anything waits
	waits  map[ha.SID]wait
	last   ha.Instant
}

// wait is that of a guest that wants to go.
type wait struct {
	since   ha.Instant
	tenants ha.Seconds // for how long guests of tenants were under way before it
}

// patience is what a guest waits for.
type patience struct {
	timeout ha.Seconds
	tenants bool // their guests too
}

// Verdict is what becomes of a guest that wants to go.
type Verdict struct {
	For    ha.SID // it has to wait for this guest; "" if it may go
	GaveUp ha.SID // it may go although this guest is not through
}

// underWay is a guest that others may have to wait for.
type underWay struct {
	sid    ha.SID
	rank   int
	waited ha.Seconds
}

// evaluation is one call of [Queue.Decide].
type evaluation struct {
	*Queue
	plan   *Plan
	way    Way
	stages map[ha.SID]ha.Stage
	ranked []underWay            // in the order in which they go
	firsts map[patience]underWay // the first of ranked that is still waited for
}

// Decide returns a verdict for each guest that wants to go now. stage tells how far a guest is on this way:
// "" if it is through, or not under way.
func (q *Queue) Decide(p *Plan, way Way, now ha.Instant, want []ha.SID, stage func(ha.SID) ha.Stage) map[ha.SID]Verdict {
	if len(want) == 0 {
		*q = Queue{}
		return nil
	}
	l := evaluation{Queue: q, plan: p, way: way, stages: map[ha.SID]ha.Stage{}, firsts: map[patience]underWay{}}
	waited := map[ha.SID]ha.Seconds{}
	for _, sid := range p.sids {
		at := stage(sid)
		if at == "" {
			continue
		}
		time, known := q.waited[sid]
		if known && at != ha.StageWaiting && (at != ha.StagePause || TenantSets(sid)) {
			time += now.Sub(q.last)
		}
		waited[sid], l.stages[sid] = time, at
		if s := p.steps[sid]; s.Ranked && at != ha.StageAgent { // only those that name it wait for its agent
			l.ranked = append(l.ranked, underWay{sid, s.rank, time})
		}
	}
	slices.SortStableFunc(l.ranked, func(a, b underWay) int { return l.compare(a.rank, b.rank) })
	q.waited = waited
	tenant := slices.IndexFunc(l.ranked, func(g underWay) bool { return TenantSets(g.sid) && l.stages[g.sid] != ha.StageWaiting })

	verdicts, waits := make(map[ha.SID]Verdict, len(want)), map[ha.SID]wait{}
	for _, sid := range want {
		w, known := q.waits[sid]
		if s := p.steps[sid]; !known {
			w.since = now
		} else if s != nil && tenant >= 0 && l.compare(l.ranked[tenant].rank, s.rank) < 0 {
			w.tenants += now.Sub(q.last)
		}
		v := l.verdict(sid, w)
		if v.For != "" && now.Sub(w.since) >= MaxWait {
			v = Verdict{GaveUp: v.For}
		}
		verdicts[sid], waits[sid] = v, w
	}
	q.waits, q.last = waits, now
	return verdicts
}

// Waited returns how much of the timeout for a guest has been used up.
func (q *Queue) Waited(sid ha.SID) ha.Seconds { return q.waited[sid] }

// compare is negative if the first rank goes before the second.
func (l *evaluation) compare(a, b int) int {
	if l.way == Down {
		return cmp.Compare(b, a)
	}
	return cmp.Compare(a, b)
}

func (l *evaluation) verdict(sid ha.SID, w wait) (v Verdict) {
	s := l.plan.steps[sid]
	if s == nil {
		return v
	}
	for _, other := range l.named(s) {
		// The policy is that of the guest which names the other.
		timeout := s.Timeout
		if l.way == Down {
			timeout = l.plan.steps[other].Timeout
		}
		if l.waited[other] < timeout {
			return Verdict{For: other}
		}
		v.GaveUp = other
	}
	if !s.Ranked || len(l.ranked) == 0 {
		return v
	}
	before := func(other underWay) bool { return other.sid != "" && l.compare(other.rank, s.rank) < 0 }
	if first := l.first(patience{s.Timeout, w.tenants < s.Timeout}); before(first) {
		return Verdict{For: first.sid}
	}
	if before(l.ranked[0]) {
		v.GaveUp = l.ranked[0].sid
	}
	return v
}

// named returns the guests under way that a guest has to wait for because one names the other.
func (l *evaluation) named(s *step) (others []ha.SID) {
	if l.way == Down {
		return slices.DeleteFunc(slices.Clone(s.dependents), func(other ha.SID) bool { return l.stages[other] == "" })
	}
	for _, n := range s.After {
		if at := l.stages[n.SID]; at != "" && (at != ha.StageAgent || n.Agent) {
			others = append(others, n.SID)
		}
	}
	return others
}

func (l *evaluation) first(p patience) underWay {
	first, known := l.firsts[p]
	if !known {
		if i := slices.IndexFunc(l.ranked, func(g underWay) bool { return g.waited < p.timeout && (p.tenants || !TenantSets(g.sid)) }); i >= 0 {
			first = l.ranked[i]
		}
		l.firsts[p] = first
	}
	return first
}
