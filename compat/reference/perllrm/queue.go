package perllrm

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// workSlice is how long a round may wait for workers, in seconds.
const workSlice = 8

// job is an order that waits or is being carried out.
type job struct {
	order     Order
	tries     int // times the service was considered for a worker
	running   bool
	thenStop  bool     // the node goes down: stop the service after this order
	notBefore ha.Epoch // end of the pause after a failure
}

// manageServices queues the master's orders for services of this node, and runs them. It
// returns how many are not finished.
func (l *LRM) manageServices() (int, error) {
	now := l.env.Monotonic()
	maps.DeleteFunc(l.retries.notBefore, func(_ attempt, end ha.Epoch) bool { return now >= end })
	maps.DeleteFunc(l.retries.failedStarts, func(sid ha.SID, _ int) bool { return l.services[sid] == nil })
	l.deliverDelayed()
	if news := l.takeTurns(); l.cfg.native() && l.migrations.follow(l.manager) || news {
		l.writeStatus()
	}
	l.announceGuards()
	for sid, s := range l.services {
		if s.Node != l.env.NodeName() || s.UID == "" || s.Node == "" {
			continue
		}
		if l.mode == ha.ModeDisarm && !s.State.DefersDisarm() {
			continue // the master is about to freeze it, or an administrator has to act
		}
		switch s.State {
		case ha.Recovery, ha.Freeze, ha.RequestStart, "":
			// A service in recovery may stay on this node, but the master has to decide
			// first. One in request_start has no node yet.
			continue
		case ha.Stopped, ha.RequestStop, ha.RequestStartBalance, ha.Started,
			ha.Fence, ha.Migrate, ha.Relocate, ha.Error:
		}
		o := l.orderOf(sid, s)
		if l.turns.held[sid] == "" && l.isDue(o, s.Running) && !l.targetGoesDown(o) && l.targetIsReady(o) {
			l.enqueue(o)
		}
	}
	return l.runOrders()
}

// queueMoves queues the moves that the master ordered before it knew that the LRM restarts.
// The master does not freeze a service that moves, but waits for the result.
func (l *LRM) queueMoves() {
	for sid, s := range l.services {
		if s.Node != l.env.NodeName() || s.UID == "" || !isMove(s.State) {
			continue
		}
		// If the node goes down too, a service that could not be moved must be stopped.
		waiting, o := l.orders.queue[sid], l.orderOf(sid, s)
		if !l.targetIsReady(o) {
			continue
		}
		l.enqueue(o)
		if now := l.orders.queue[sid]; waiting != nil && now != waiting {
			now.thenStop = waiting.thenStop || waiting.order.UID == ""
		}
	}
}

// isDue reports whether an order is to be carried out in this round. Orders for services
// that run or are stopped already are routine checks: the Perl stack makes them in every
// round. Here only full rounds do, and none if the environment reports when the guest dies.
// running tells that the master knows that the service runs.
func (l *LRM) isDue(o Order, running bool) bool {
	if l.env.Monotonic() < l.retries.notBefore[attempt{o.SID, o.State}] {
		return false
	}
	routine := false
	switch o.State {
	case ha.Started:
		routine = running
	case ha.Stopped:
		_, routine = l.orders.results[o.UID]
	case ha.RequestStop, ha.RequestStartBalance, ha.Migrate, ha.Relocate, ha.Error,
		ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze:
		return true
	default:
		return true
	}
	alive, known := l.env.GuestAlive(o.SID)
	switch {
	case !known:
		return l.round.full || !routine
	case o.State == ha.Stopped:
		return alive && (l.round.full || !routine)
	default:
		return !alive || !routine
	}
}

// enqueue puts an order into the queue. It replaces a waiting one of the same service,
// which keeps its place. An order that has a result is not carried out again, as the master
// would ignore the second result. The exception is a stopped service: the master needs no
// result for it, and it must stay stopped even without a master.
func (l *LRM) enqueue(o Order) {
	if _, known := l.orders.results[o.UID]; known && o.UID != "" && o.State != ha.Stopped {
		return
	}
	tries := 0
	if j := l.orders.queue[o.SID]; j != nil {
		if j.running {
			return
		}
		tries = j.tries
	}
	l.orders.queue[o.SID] = &job{order: o, tries: tries}
}

// runOrders starts orders and collects results until the time slice of the round is over.
// It returns how many orders are not finished.
func (l *LRM) runOrders() (int, error) {
	start := l.env.Monotonic()
	limit, err := l.env.MaxWorkers()
	if err != nil {
		return len(l.orders.queue), err
	}
	services, _, err := l.env.Services()
	if err != nil {
		return len(l.orders.queue), err
	}
	for woken := false; ; {
		l.collect(services)
		l.holdBack(services)
		if limit <= 0 {
			l.runInline(services)
			break
		}
		if l.startWorkers(limit, services) == 0 || woken {
			break // the next round handles the event
		}
		now := l.env.Monotonic()
		woken = l.sleepUntil(now+1) || l.nextTurn(now+2) < now+2
		if !woken && l.env.Monotonic()-start > workSlice {
			break
		}
	}
	return len(l.orders.queue), nil
}

// holdBack takes the orders out of the queue that the warden does not let begin. The next round queues
// them again. A start that has no configuration here fails without a worker, which might find one.
func (l *LRM) holdBack(services map[ha.SID]ha.ServiceConfig) {
	if !l.cfg.native() {
		return
	}
	for _, j := range l.warden.holds(l.manager, l.waiting()) {
		o := j.order
		if owner := services[o.SID].Node; o.State == ha.Started && owner != "" && owner != l.env.NodeName() {
			l.finish(j, Outcome{Code: ha.ExitWrongNode}, services)
			continue
		}
		delete(l.orders.queue, o.SID)
		l.retries.notBefore[attempt{o.SID, o.State}] = l.env.Monotonic() + 1
		if j.thenStop {
			l.enqueue(ownStop(o.SID))
		}
	}
}

// waiting returns the jobs that can be started, the longest waiting first.
func (l *LRM) waiting() []*job {
	var jobs []*job
	now := l.env.Monotonic()
	for _, j := range l.orders.queue {
		if !j.running && now >= j.notBefore {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, func(a, b *job) int {
		return cmp.Or(cmp.Compare(b.tries, a.tries), cmp.Compare(a.order.SID, b.order.SID))
	})
	return l.inSequence(jobs)
}

func (l *LRM) runningJobs() int {
	n := 0
	for _, j := range l.orders.queue {
		if j.running {
			n++
		}
	}
	return n
}

// startWorkers starts waiting jobs up to the limit, and returns how many run.
func (l *LRM) startWorkers(limit int, services map[ha.SID]ha.ServiceConfig) int {
	running := l.runningJobs()
	for _, j := range l.waiting() {
		j.tries++
		if running >= limit {
			continue
		}
		if err := l.env.StartWorker(j.order); err != nil {
			l.complain(ha.LevelErr, j.order.SID, "forking worker failed - %v", err)
			if cfg := services[j.order.SID]; l.failsWithoutWorker(j.order, cfg, err) {
				l.finish(j, Outcome{Code: ha.ExitError}, services)
				continue
			}
			j.tries = -1 // perhaps only this guest fails, so start the others first
			return 0
		}
		j.running = true
		running++
		l.progress()
	}
	return running
}

// failsWithoutWorker reports whether an order has failed because no worker can be started. That is
// so for a move, and for the start of a guest that is known not to run. A stop is tried until it
// succeeds: the master would answer a failure with the state error, in which the guest runs
// without a watchdog.
func (l *LRM) failsWithoutWorker(o Order, cfg ha.ServiceConfig, err error) bool {
	var none *NoWorkerError
	if !l.cfg.native() || !errors.As(err, &none) || cfg.Node != l.env.NodeName() {
		return false
	}
	if o.State != ha.Started {
		return isMove(o.State)
	}
	alive, known := l.env.GuestAlive(o.SID)
	return known && !alive
}

// runInline carries out all waiting orders within the round.
func (l *LRM) runInline(services map[ha.SID]ha.ServiceConfig) {
	execute := Execute
	if l.cfg.native() {
		execute = executeAsProduct
	}
	jobs := l.waiting()
	for _, j := range jobs {
		cfg, ok := services[j.order.SID]
		out := execute(l.env, l.agent, j.order, cfg, ok)
		if out.Err != nil {
			l.log(ha.LevelErr, j.order.SID, "%v", out.Err)
		}
		l.finish(j, out, services)
		l.progress()
	}
	if len(jobs) > 0 {
		l.forgetOldResults()
	}
}

// awaitWorkers collects results without starting orders. It returns how many workers still
// run.
func (l *LRM) awaitWorkers() int {
	// Results need the restart policy from the configuration. Without it they wait for the
	// next round.
	if services, _, err := l.env.Services(); err == nil {
		l.collect(services)
	}
	return l.runningJobs()
}

// collect handles the results of workers that have ended.
func (l *LRM) collect(services map[ha.SID]ha.ServiceConfig) {
	finished := l.env.FinishedWorkers()
	for _, f := range finished {
		if j := l.orders.queue[f.SID]; j != nil && j.running {
			l.finish(j, f.Result, services)
		}
	}
	if len(finished) > 0 {
		l.forgetOldResults()
	}
}
