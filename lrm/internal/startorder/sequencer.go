// Package startorder holds back starts and stops that an order policy asks to wait, and sorts the others. The
// master knows nothing of it: to the master it is an order that takes long. So it works under any master, and
// touches no rule of fencing.
package startorder

import (
	"cmp"
	"fmt"
	"maps"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/order"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// Env is the part of lrm.Env that the order of guests needs.
type Env interface {
	policy.Source
	Now() ha.Epoch
	Monotonic() ha.Epoch
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	GuestAlive(sid ha.SID) (alive, known bool)
	PollAgent(sid ha.SID) bool
}

// Sequencer is what the LRM knows about the order of its guests.
type Sequencer struct {
	env    Env
	round  *view.Round
	queue  *queue.Queue
	record history.Sink

	began    ha.Epoch // when this LRM did, by the wall clock
	plan     *order.Plan
	policies map[ha.SID]*hacfg.Policy
	queues   [2]order.Queue       // by way
	held     map[ha.SID]ha.SID    // for whom a guest waits
	waits    map[ha.SID]ha.Wait   // the same for starts, with the deadline
	since    map[ha.SID]ha.Epoch  // from when a start has waited
	released map[ha.SID]string    // the UID of the last order that had its turn: it does not wait again if it is repeated
	starting map[ha.SID]*ha.Epoch // guests that are not ready, and since when they run; nil: they do not
	own      map[ha.SID]ha.Turn   // as published
	wanted   map[ha.SID]ha.ServiceConfig
}

// New returns turns without a plan.
func New(env Env, round *view.Round, queue *queue.Queue, record history.Sink) *Sequencer {
	return &Sequencer{env: env, round: round, queue: queue, record: record, began: env.Now(), plan: &order.Plan{}, released: map[ha.SID]string{}}
}

// Plan returns the order as it was read last.
func (t *Sequencer) Plan() *order.Plan { return t.plan }

// Held returns for whom guests wait. The caller must not change the map.
func (t *Sequencer) Held() map[ha.SID]ha.SID { return t.held }

// Unready returns what the status publishes: the guests of this node that others have to wait for.
func (t *Sequencer) Unready() map[ha.SID]ha.Turn { return t.own }

// ReadPlan reads the policies. They go by the services that were read last, which matters only if there are any.
func (t *Sequencer) ReadPlan() {
	applied := t.env.Policies()
	if len(applied.Members) > 0 {
		if services, _, err := t.env.Services(); err == nil {
			t.wanted = services
		}
		applied = t.env.Policies()
	}
	t.plan, t.policies = &applied.Plan, applied.Order
}

// Update decides which orders of the master have to wait in this round, and how far the guests are.
// It reports whether there is news for other nodes.
func (t *Sequencer) Update() (news bool) {
	t.ReadPlan()
	before := t.own
	t.waits = nil
	if len(t.plan.SIDs()) == 0 {
		t.queues, t.held, t.starting, t.own = [2]order.Queue{}, nil, nil, nil
		return len(before) > 0
	}
	var want [2][]ha.SID
	rising := map[ha.SID]*ha.Epoch{}
	t.own = map[ha.SID]ha.Turn{}
	for _, sid := range t.plan.SIDs() {
		s := t.round.Services[sid]
		if s == nil || s.Node != t.round.Node {
			continue
		}
		_, answered := t.queue.Result(s.UID)
		open := !answered && t.released[sid] != s.UID && !t.queue.Has(sid)
		if stops(sid, s) && open && t.stopMayWait(sid, s) && (!s.State.Moves() || !t.failMoveIfNeeded(sid, s)) {
			want[order.Down] = append(want[order.Down], sid)
		}
		if since, unready := t.starting[sid]; s.State == ha.Migrate && unready && since == nil { // as after a failed start
			rising[sid], t.own[sid] = nil, ha.Turn{Stage: ha.StageStarting}
		}
		if s.State != ha.Started {
			continue
		}
		if stage := t.trackStartup(sid, s, rising); stage != "" {
			t.own[sid] = ha.Turn{Stage: stage}
		}
		if open && t.isDown(sid, s.Running) {
			want[order.Up] = append(want[order.Up], sid)
		}
	}
	t.starting = rising
	maps.DeleteFunc(t.released, func(sid ha.SID, uid string) bool {
		return t.round.Services[sid] == nil || t.round.Services[sid].UID != uid
	})
	t.hold(want)
	return !maps.Equal(before, t.own)
}

// stops reports whether the order of a service stops its guest. Only a VM can move while it runs.
func stops(sid ha.SID, s *ha.ServiceStatus) bool {
	return s.State == ha.RequestStop || s.State == ha.Relocate || s.State == ha.Migrate && sid.Type() != "vm"
}

// stopMayWait reports whether the stop of a guest can be held back. A hard stop is meant to be at once,
// and in a shutdown of the cluster the master keeps the order.
func (t *Sequencer) stopMayWait(sid ha.SID, s *ha.ServiceStatus) bool {
	return !t.round.IsStopped(sid) && s.Timeout != "0" && !t.round.Cluster.Stopping()
}

// isDown reports whether a guest that is to run does not. running tells that the master knows that it ran.
func (t *Sequencer) isDown(sid ha.SID, running bool) bool {
	if alive, known := t.env.GuestAlive(sid); known {
		return !alive
	}
	result, answered := t.queue.Result(t.round.Services[sid].UID)
	return !running && (!answered || result.ExitCode != ha.ExitSuccess)
}

// trackStartup returns how far a local guest is that is to run, and notes it in rising unless it is ready. One that
// this LRM has never seen down is ready.
func (t *Sequencer) trackStartup(sid ha.SID, s *ha.ServiceStatus, rising map[ha.SID]*ha.Epoch) ha.Stage {
	now := t.env.Monotonic()
	since, unready := t.starting[sid]
	if j, _ := t.queue.Job(sid); t.isDown(sid, s.Running) || unready && since == nil && j.Running {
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
	case now-*since < g.Up:
		rising[sid] = since
		return ha.StagePause
	case now-*since < g.Up+t.plan.AgentWait(sid) && t.plan.AgentWait(sid) > 0 && !t.env.PollAgent(sid):
		rising[sid] = since
		return ha.StageAgent
	}
	return ""
}

// hold asks the queues about the guests that want to go, and says what has changed.
func (t *Sequencer) hold(want [2][]ha.SID) {
	held, since := map[ha.SID]ha.SID{}, map[ha.SID]ha.Epoch{}
	all := stages{Sequencer: t, statuses: map[string]*ha.LRMStatus{}}
	for way, stage := range []func(ha.SID) ha.Stage{order.Up: all.up, order.Down: all.down} {
		verdicts := t.queues[way].Decide(t.plan, order.Way(way), t.env.Monotonic(), want[way], stage)
		for _, sid := range want[way] {
			v := verdicts[sid]
			if order.Way(way) == order.Up {
				since[sid] = t.env.Monotonic()
				if t.held[sid] != "" {
					since[sid] = cmp.Or(t.since[sid], since[sid])
				}
				v.For = cmp.Or(v.For, all.missing(sid, since[sid]))
			}
			if v.For != "" {
				held[sid] = v.For
			} else {
				t.released[sid] = t.round.Services[sid].UID
			}
			t.reportWait(sid, order.Way(way), v)
		}
	}
	for sid, other := range held {
		t.own[sid] = ha.Turn{Stage: ha.StageWaiting, For: other}
	}
	t.held, t.since = held, since
	t.waits = map[ha.SID]ha.Wait{}
	for _, sid := range want[order.Up] {
		if held[sid] != "" {
			t.waits[sid] = all.waitFor(sid, held[sid])
		}
	}
}

// reportWait logs and records when a guest begins to wait, and when it gives up.
func (t *Sequencer) reportWait(sid ha.SID, way order.Way, v order.Verdict) {
	goes, through := "starts", "is ready"
	if way == order.Down {
		goes, through = "stops", "has stopped"
	}
	level, text := ha.LevelInfo, ""
	switch waited := t.held[sid] != ""; {
	case v.For != "" && !waited:
		text = fmt.Sprintf("%s waits until %s %s", sid, v.For, through)
	case v.GaveUp != "" && waited:
		level, text = ha.LevelWarning, fmt.Sprintf("%s waits no longer for %s, and %s", sid, v.GaveUp, goes)
	default:
		return
	}
	t.round.Logf(level, sid, "order: %s", text)
	remark := history.Remark{Subject: history.SubjectOrder, Text: text}
	if p := t.policies[sid]; p != nil {
		remark.Policy = p.ID
	}
	t.record.Remark(sid, remark)
}

// NextWakeup returns until, or when the LRM has to look again before that because a guest waits or is not ready.
// No event tells that a pause is over, or what another LRM has published.
func (t *Sequencer) NextWakeup(until ha.Epoch) ha.Epoch {
	for sid, turn := range t.own {
		if s := t.round.Services[sid]; turn.Stage != ha.StageStarting || s != nil && !t.queue.Has(sid) && !t.isDown(sid, s.Running) {
			return min(until, t.env.Monotonic()+1)
		}
	}
	return until
}
