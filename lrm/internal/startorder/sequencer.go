// Package startorder applies the order policies: it delays starts and stops that must wait for other guests, and
// sorts the rest. To the master, a delayed command simply takes longer. The feature therefore works under any
// master and does not affect fencing.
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

// Env is the part of lrm.Env that the sequencer needs.
type Env interface {
	policy.Source
	Now() ha.Epoch
	Monotonic() ha.Instant
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	GuestAlive(sid ha.SID) (alive, known bool)
	PollAgent(sid ha.SID) bool
}

// Sequencer tracks the readiness of the local guests, and decides which commands must wait.
type Sequencer struct {
	env    Env
	round  *view.Round
	queue  *queue.Queue
	record history.Sink

	began    ha.Epoch // the start of this LRM on the wall clock
	plan     *order.Plan
	policies map[ha.SID]*hacfg.Policy
	queues   [2]order.Queue         // indexed by order.Up and order.Down
	held     map[ha.SID]ha.SID      // the guest that each delayed guest waits for
	waits    map[ha.SID]ha.Wait     // the same for starts, with the deadline
	decided  ha.Instant             // when waits was computed
	since    map[ha.SID]ha.Instant  // when each start began to wait
	released map[ha.SID]string      // the UID of the last command that was let through; its retries do not wait again
	starting map[ha.SID]*ha.Instant // guests that are not ready, with their start time, or nil if they are down
	own      map[ha.SID]ha.Turn     // as published
	wanted   map[ha.SID]ha.ServiceConfig
}

// New returns a sequencer with an empty plan.
func New(env Env, round *view.Round, queue *queue.Queue, record history.Sink) *Sequencer {
	return &Sequencer{env: env, round: round, queue: queue, record: record, began: env.Now(), plan: &order.Plan{}, released: map[ha.SID]string{}}
}

// Plan returns the start order as last read.
func (t *Sequencer) Plan() *order.Plan { return t.plan }

// Held maps each delayed guest to the guest that it waits for. The caller must not change the map.
func (t *Sequencer) Held() map[ha.SID]ha.SID { return t.held }

// Unready returns what the status publishes: the guests of this node that others have to wait for.
func (t *Sequencer) Unready() map[ha.SID]ha.Turn { return t.own }

// ReadPlan reads the policies. The environment applies them to the services that it read last, so if any policy has
// members, the services are refreshed and the policies are read again.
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

// Update determines the readiness of the local guests and which commands must wait in this round. It reports
// whether [Sequencer.Unready] has changed, which other nodes need to know.
func (t *Sequencer) Update() (changed bool) {
	t.ReadPlan()
	before := t.own
	t.waits = nil
	if len(t.plan.SIDs()) == 0 {
		t.queues, t.held, t.starting, t.own = [2]order.Queue{}, nil, nil, nil
		return len(before) > 0
	}
	var want [2][]ha.SID
	starting := map[ha.SID]*ha.Instant{}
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
			starting[sid], t.own[sid] = nil, ha.Turn{Stage: ha.StageStarting}
		}
		if s.State != ha.Started {
			continue
		}
		if stage := t.trackStartup(sid, s, starting); stage != "" {
			t.own[sid] = ha.Turn{Stage: stage}
		}
		if open && t.isDown(sid, s.Running) {
			want[order.Up] = append(want[order.Up], sid)
		}
	}
	t.starting = starting
	maps.DeleteFunc(t.released, func(sid ha.SID, uid string) bool {
		return t.round.Services[sid] == nil || t.round.Services[sid].UID != uid
	})
	t.hold(want)
	return !maps.Equal(before, t.own)
}

// stops reports whether the command of a service stops its guest. Only a VM can move while it runs.
func stops(sid ha.SID, s *ha.ServiceStatus) bool {
	return s.State == ha.RequestStop || s.State == ha.Relocate || s.State == ha.Migrate && sid.Type() != "vm"
}

// stopMayWait reports whether the stop of a guest may be delayed. A hard stop must be immediate, and during a
// cluster shutdown the master enforces the stop order itself.
func (t *Sequencer) stopMayWait(sid ha.SID, s *ha.ServiceStatus) bool {
	return !t.round.IsStopped(sid) && s.Timeout != "0" && !t.round.Cluster.Stopping()
}

// isDown reports whether a guest that should run is not running. running means that the master has seen it run.
func (t *Sequencer) isDown(sid ha.SID, running bool) bool {
	if alive, known := t.env.GuestAlive(sid); known {
		return !alive
	}
	result, answered := t.queue.Result(t.round.Services[sid].UID)
	return !running && (!answered || result.ExitCode != ha.ExitSuccess)
}

// trackStartup returns the startup stage of a local guest, and adds it to starting unless it is ready. A guest that
// this LRM has never seen down counts as ready.
func (t *Sequencer) trackStartup(sid ha.SID, s *ha.ServiceStatus, starting map[ha.SID]*ha.Instant) ha.Stage {
	now := t.env.Monotonic()
	since, unready := t.starting[sid]
	if j, _ := t.queue.Job(sid); t.isDown(sid, s.Running) || unready && since == nil && j.Running {
		starting[sid] = nil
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
	case now.Sub(*since) < g.Up:
		starting[sid] = since
		return ha.StagePause
	case now.Sub(*since) < g.Up+t.plan.AgentWait(sid) && t.plan.AgentWait(sid) > 0 && !t.env.PollAgent(sid):
		starting[sid] = since
		return ha.StageAgent
	}
	return ""
}

// hold decides which of the wanted starts and stops must wait, and logs the changes.
func (t *Sequencer) hold(want [2][]ha.SID) {
	held, since := map[ha.SID]ha.SID{}, map[ha.SID]ha.Instant{}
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
	t.decided = t.env.Monotonic()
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

// NextWakeup returns until, or an earlier time if a guest is waiting or not ready. The LRM has to poll then,
// because no event signals the end of a start delay or a new status of another LRM.
func (t *Sequencer) NextWakeup(until ha.Instant) ha.Instant {
	for sid, turn := range t.own {
		if s := t.round.Services[sid]; turn.Stage != ha.StageStarting || s != nil && !t.queue.Has(sid) && !t.isDown(sid, s.Running) {
			return min(until, t.env.Monotonic()+1)
		}
	}
	return until
}
