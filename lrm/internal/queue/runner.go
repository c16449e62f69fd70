package queue

import (
	"errors"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/action"
	"pveha/lrm/internal/view"
)

// workSlice is how long a round may wait for workers, in seconds.
const workSlice = 8

// Env is the part of lrm.Env that orders need.
type Env interface {
	action.Env
	Now() ha.Epoch
	Monotonic() ha.Epoch
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	EnsureGuestLists() bool
	GuestAlive(sid ha.SID) (alive, known bool)
	MaxWorkers() (int, error)
	StartWorker(o action.Command) error
	ReapWorkers() []action.Finished
}

// Parts are the other parts of the LRM that have a say in an order.
type Parts struct {
	// Lock keeps lock and watchdog fresh while a round works and waits.
	Lock interface {
		HoldsLock() bool
		Progress()
		SleepUntil(t ha.Epoch) (woken bool)
	}
	// Turns is the start order, see package startorder.
	Turns interface {
		Held() map[ha.SID]ha.SID
		Arrange(due []action.Command)
		NextWakeup(until ha.Epoch) ha.Epoch
	}
	// Shutdown has the stops that the LRM orders itself.
	Shutdown interface {
		HoldBackStops(due []action.Command) []action.Command
		HandleStopOutcome(o action.Command, out action.Outcome)
	}
	// Warden returns the orders that must not begin, see package census.
	Warden interface {
		HoldBack(due []action.Command) []Hold
		Evidence(sid ha.SID) *action.Evidence
	}
	// Health takes the outcome of an order that was to end a dead guest.
	Health interface {
		HandleOutcome(sid ha.SID, out action.Outcome)
		// RecordCrash counts a crash, and reports whether the master is to move the service on.
		RecordCrash(sid ha.SID) bool
	}
	Migrations Migrations
	// Agent carries out orders within the round.
	Agent action.Agent
	// Record takes the ends of orders. Nil: none.
	Record history.Sink
}

// Migrations are the records of moves that may have left something, see package migration.
type Migrations interface {
	Of(sid ha.SID) ha.Migration
	Adopt(sid ha.SID)
}

// Runner carries out the orders of a queue.
type Runner struct {
	env   Env
	round *view.Round
	queue *Queue
	parts Parts

	retries  *retries
	targets  targets
	recorder actionRecorder
}

// NewRunner returns a runner that has tried nothing yet.
func NewRunner(env Env, round *view.Round, queue *Queue, parts Parts) *Runner {
	retries := &retries{
		env: env, round: round, queue: queue, migrations: parts.Migrations,
		failedStarts: map[ha.SID]int{}, notBefore: map[attempt]ha.Epoch{}, held: map[ha.SID]pausedCommand{},
		unfinished: map[attempt]*unfinishedCommand{}, delayed: map[string]delayedResult{},
	}
	return &Runner{
		env: env, round: round, queue: queue, parts: parts, retries: retries,
		targets:  targets{env: env, round: round, queue: queue, retries: retries, moves: map[string]pendingMove{}},
		recorder: actionRecorder{round: round, sink: parts.Record, failures: map[ha.SID]history.Action{}},
	}
}

// Run starts orders and collects results until the time slice of the round is over.
func (r *Runner) Run() error {
	start := r.env.Monotonic()
	limit, err := r.env.MaxWorkers()
	if err != nil {
		return err
	}
	services, _, err := r.env.Services()
	if err != nil {
		return err
	}
	for woken := false; ; {
		r.collect(services)
		r.holdBack(services)
		if limit <= 0 {
			r.runAllInline(services)
			return nil
		}
		if r.startWorkers(limit, services) == 0 || woken {
			return nil // the next round handles the event
		}
		now := r.env.Monotonic()
		turn := r.nextTurn(now+2) < now+2 // asked first, because the answer counts from the time of the question
		woken = r.parts.Lock.SleepUntil(now+1) || turn
		if !woken && r.env.Monotonic()-start > workSlice {
			return nil
		}
	}
}

// NextWakeup returns until, or the end of a pause or the turn of a guest that comes before that.
func (r *Runner) NextWakeup(now, until ha.Epoch) ha.Epoch {
	for _, end := range r.retries.notBefore {
		if end > now {
			until = min(until, end)
		}
	}
	for _, j := range r.queue.jobs {
		if j.notBefore > now {
			until = min(until, j.notBefore)
		}
	}
	return r.nextTurn(until)
}

func (r *Runner) nextTurn(until ha.Epoch) ha.Epoch {
	if !r.parts.Lock.HoldsLock() {
		return until
	}
	return r.parts.Turns.NextWakeup(until)
}

// holdBack takes the orders out of the queue that the warden does not let begin. The next round queues
// them again. A start that has no configuration here fails without a worker, which might find one.
func (r *Runner) holdBack(services map[ha.SID]ha.ServiceConfig) {
	due := r.prepareDue()
	for _, o := range due {
		delete(r.retries.held, o.SID)
	}
	for _, hold := range r.parts.Warden.HoldBack(due) {
		o := hold.Command
		j := r.queue.jobs[o.SID]
		if owner := services[o.SID].Node; o.State == ha.Started && owner != "" && owner != r.round.Node {
			r.finish(j, action.Outcome{Code: ha.ExitWrongNode}, services)
			continue
		}
		delete(r.queue.jobs, o.SID)
		r.retries.pause(o, r.env.Monotonic()+1, hold.Wait)
		if j.ThenStop {
			r.queue.Stop(o.SID)
		}
	}
}

// prepareDue returns the orders that can begin, in the sequence in which they do. A stop keeps the timeout that it gets.
func (r *Runner) prepareDue() []action.Command {
	due := r.parts.Shutdown.HoldBackStops(r.queue.due(r.env.Monotonic()))
	r.parts.Turns.Arrange(due)
	for i, o := range due {
		r.queue.jobs[o.SID].Command = o
		due[i].Evidence = r.parts.Warden.Evidence(o.SID)
	}
	return due
}

// startWorkers starts waiting jobs up to the limit, and returns how many run.
func (r *Runner) startWorkers(limit int, services map[ha.SID]ha.ServiceConfig) int {
	running := r.queue.Running()
	for _, o := range r.prepareDue() {
		j := r.queue.jobs[o.SID]
		j.tries++
		if running >= limit {
			continue
		}
		if err := r.startWorker(o); err != nil {
			if r.failsWithoutWorker(o, services[o.SID], err) {
				r.finish(j, action.Outcome{Code: ha.ExitError}, services)
				continue
			}
			j.tries = -1 // perhaps only this guest fails, so start the others first
			return 0
		}
		j.Running = true
		j.began = r.env.Monotonic()
		running++
		r.parts.Lock.Progress()
	}
	return running
}

func (r *Runner) startWorker(o action.Command) error {
	err := r.env.StartWorker(o)
	if err != nil {
		r.round.LogProblem(ha.LevelErr, o.SID, "forking worker failed - %v", err)
	}
	return err
}

// failsWithoutWorker reports whether an order has failed because no worker can be started. That is
// so for a move, and for the start of a guest that is known not to run. A stop is tried until it
// succeeds: the master would answer a failure with the state error, in which the guest runs
// without a watchdog.
func (r *Runner) failsWithoutWorker(o action.Command, cfg ha.ServiceConfig, err error) bool {
	var none *action.NoWorkerError
	if !errors.As(err, &none) || cfg.Node != r.round.Node {
		return false
	}
	if o.State != ha.Started {
		return o.State.Moves()
	}
	return r.round.IsStopped(o.SID)
}

// runAllInline carries out all waiting orders within the round.
func (r *Runner) runAllInline(services map[ha.SID]ha.ServiceConfig) {
	due := r.prepareDue()
	for _, o := range due {
		cfg, ok := services[o.SID]
		out := action.Execute(r.env, r.parts.Agent, o, cfg, ok)
		if out.Err != nil {
			r.round.Logf(ha.LevelErr, o.SID, "%v", out.Err)
		}
		r.finish(r.queue.jobs[o.SID], out, services)
		r.parts.Lock.Progress()
	}
	if len(due) > 0 {
		r.forgetOldResults()
	}
}

// FreeSlot reports whether an order for a service could begin at once, and whether it would run within the round.
func (r *Runner) FreeSlot(sid ha.SID) (free, inline bool) {
	if r.queue.Has(sid) {
		return false, false
	}
	limit, err := r.env.MaxWorkers()
	return err == nil && (limit <= 0 || r.queue.Running() < limit), limit <= 0
}

// Begin begins an order for which there is a vacancy, and reports whether it could. For one that runs within
// the round, RunInline has to follow.
func (r *Runner) Begin(o action.Command, inline bool) bool {
	if !inline && r.startWorker(o) != nil {
		return false
	}
	r.queue.jobs[o.SID] = &Job{Command: o, Running: true}
	return true
}

// Fail answers the order of a service with a failure, unless it has a job or an answer. It reports whether it has.
func (r *Runner) Fail(sid ha.SID) bool {
	s := r.round.Services[sid]
	_, answered := r.queue.Result(s.UID)
	open := !answered && !r.queue.Has(sid)
	if open {
		r.queue.Fail(sid, s)
	}
	return open
}

// RunInline carries out the order that Begin has taken for a service.
func (r *Runner) RunInline(sid ha.SID, services map[ha.SID]ha.ServiceConfig) {
	j := r.queue.jobs[sid]
	r.finish(j, action.Execute(r.env, r.parts.Agent, j.Command, services[sid], true), services)
}
