package perllrm

import (
	"cmp"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/testbed/perlstack"
)

const (
	// workSlice is how long a round may wait for workers, in seconds.
	workSlice = 8
	// retryPause is the pause before the same is tried again with a service after a failure, in seconds.
	retryPause = 5
)

// queue has the orders of a node and their results.
type queue struct {
	env      Env
	agent    Agent
	round    *rounds
	master   *assignment
	progress func() // is called after each step

	jobs         map[ha.SID]*job
	results      map[string]ha.Result   // by the UID of the order
	notBefore    map[attempt]ha.Instant // end of the pause after a failure
	failedStarts map[ha.SID]int         // in a row
	failedStops  int                    // of those that the LRM ordered itself
}

// job is an order that waits or is being carried out.
type job struct {
	order    order
	tries    int // times the service was considered for a worker
	running  bool
	thenStop bool // the node goes down: stop the service after this order
}

// attempt identifies what is tried with a service.
type attempt struct {
	sid   ha.SID
	state ha.ServiceState
}

// configs is the configuration of the services.
type configs = map[ha.SID]ha.ServiceConfig

func newQueue(env Env, agent Agent, round *rounds, master *assignment, progress func()) *queue {
	return &queue{
		env: env, agent: agent, round: round, master: master, progress: progress,
		jobs: map[ha.SID]*job{}, results: map[string]ha.Result{}, notBefore: map[attempt]ha.Instant{}, failedStarts: map[ha.SID]int{},
	}
}

// follow queues the master's orders for services of this node, and runs them.
func (q *queue) follow(mode ha.LRMMode) error {
	now := q.env.Monotonic()
	maps.DeleteFunc(q.notBefore, func(_ attempt, end ha.Instant) bool { return now >= end })
	maps.DeleteFunc(q.failedStarts, func(sid ha.SID, _ int) bool { return q.master.services[sid] == nil })
	for sid, s := range q.master.own() {
		_, answered := q.results[s.UID]
		_, pauses := q.notBefore[attempt{sid, s.State}]
		switch {
		case s.UID == "" || pauses || mode == ha.ModeDisarm && !perlstack.DefersDisarm(s.State):
		case slices.Contains([]ha.ServiceState{ha.Recovery, ha.Freeze, ha.RequestStart, ""}, s.State): // the master continues
		case !q.round.full && (s.State == ha.Started && s.Running || s.State == ha.Stopped && answered): // a routine check
		case !answered || s.State == ha.Stopped: // a stopped service must stay so even without a master
			q.enqueue(order{SID: sid, UID: s.UID, State: s.State, Target: s.Target, Timeout: s.Timeout, Options: s.MigrateOptions})
		}
	}
	_, err := q.run()
	return err
}

// enqueue puts an order into the queue. It replaces a waiting one of the same service, and keeps its place.
func (q *queue) enqueue(o order) {
	switch j := q.jobs[o.SID]; {
	case j == nil:
		q.jobs[o.SID] = &job{order: o}
	case !j.running:
		j.order = o
	}
}

// ownStop returns a stop that the LRM orders itself. It has no UID.
func ownStop(sid ha.SID) order { return order{SID: sid, State: ha.RequestStop} }

// stopAll queues a stop of every service of this node. If an order of a service runs, the stop follows it.
func (q *queue) stopAll() {
	for sid := range q.master.own() {
		if j := q.jobs[sid]; j != nil && j.running {
			j.thenStop = true
		}
		q.enqueue(ownStop(sid))
	}
}

// hasStops reports whether a service is still to be stopped.
func (q *queue) hasStops() bool {
	for _, j := range q.jobs {
		if j.thenStop || j.order.UID == "" {
			return true
		}
	}
	return false
}

// run starts orders and collects results until the time slice of the round is over. It returns how many orders
// are not finished.
func (q *queue) run() (int, error) {
	start := q.env.Monotonic()
	limit, err := q.env.MaxWorkers()
	if err != nil {
		return len(q.jobs), err
	}
	services, _, err := q.env.Services()
	if err != nil {
		return len(q.jobs), err
	}
	for woken := false; ; {
		q.collect(services)
		if limit <= 0 {
			q.runInline(services)
			break
		}
		if q.startWorkers(limit) == 0 || woken {
			break
		}
		woken = q.env.SleepUntil(q.env.Monotonic() + 1)
		if !woken && q.env.Monotonic().Sub(start) > workSlice {
			break
		}
	}
	return len(q.jobs), nil
}

// waiting returns the jobs that can be started, the longest waiting first.
func (q *queue) waiting() []*job {
	jobs := slices.DeleteFunc(slices.Collect(maps.Values(q.jobs)), func(j *job) bool { return j.running })
	slices.SortFunc(jobs, func(a, b *job) int {
		return cmp.Or(cmp.Compare(b.tries, a.tries), cmp.Compare(a.order.SID, b.order.SID))
	})
	return jobs
}

// startWorkers starts waiting jobs up to the limit, and returns how many run.
func (q *queue) startWorkers(limit int) int {
	waiting := q.waiting()
	running := len(q.jobs) - len(waiting)
	for _, j := range waiting {
		j.tries++
		if running >= limit {
			continue
		}
		if err := q.env.StartWorker(j.order); err != nil {
			q.round.complain("forking worker failed - %v", err)
			j.tries = -1 // perhaps only this guest fails, so start the others first
			return 0
		}
		j.running = true
		running++
		q.progress()
	}
	return running
}

// runInline carries out all waiting orders within the round.
func (q *queue) runInline(services configs) {
	jobs := q.waiting()
	for _, j := range jobs {
		cfg, ok := services[j.order.SID]
		out := Execute(q.env, q.agent, j.order, cfg, ok)
		if out.Err != nil {
			q.round.log(ha.LevelErr, "%v", out.Err)
		}
		q.finish(j, out, cfg)
		q.progress()
	}
	if len(jobs) > 0 {
		q.forgetOldResults()
	}
}

// awaitWorkers collects results without starting orders. It returns how many workers still run.
func (q *queue) awaitWorkers() int {
	if services, _, err := q.env.Services(); err == nil {
		q.collect(services)
	}
	return len(q.jobs) - len(q.waiting())
}

// collect handles the results of workers that have ended.
func (q *queue) collect(services configs) {
	ended := q.env.ReapWorkers()
	for _, f := range ended {
		if j := q.jobs[f.SID]; j != nil && j.running {
			q.finish(j, f.Result, services[f.SID])
		}
	}
	if len(ended) > 0 {
		q.forgetOldResults()
	}
}

// finish handles the outcome of a job.
func (q *queue) finish(j *job, out outcome, cfg ha.ServiceConfig) {
	o, code := j.order, ha.ExitNotRun
	delete(q.jobs, o.SID)
	switch {
	case out.Err != nil:
		q.round.log(ha.LevelErr, "resource agent %s finished - failed to execute", o.SID)
	case out.Signal != 0:
		q.round.log(ha.LevelErr, "resource agent %s finished - got signal %d", o.SID, out.Signal)
	default:
		code = out.Code
	}
	if moved := o.Target != "" && code == ha.ExitSuccess; j.thenStop && !moved {
		q.enqueue(ownStop(o.SID))
	}
	switch key := (attempt{o.SID, o.State}); {
	case o.UID == "" && code != ha.ExitSuccess:
		q.failedStops++
		return
	case o.UID == "":
		return
	case code != ha.ExitSuccess:
		q.notBefore[key] = q.env.Monotonic() + retryPause
	default:
		delete(q.notBefore, key)
	}
	if o.State == ha.Started {
		code = q.applyRestartPolicy(o.SID, code, cfg.MaxRestart)
	}
	if code != ha.ExitTryAgain { // without a result, the next round queues the order again
		q.results[o.UID] = ha.Result{SID: o.SID, State: o.State, ExitCode: code}
	}
}

// applyRestartPolicy returns the result of a start: [ha.ExitTryAgain] if it has failed and may be tried again.
func (q *queue) applyRestartPolicy(sid ha.SID, code ha.ExitCode, maxRestart int) ha.ExitCode {
	switch {
	case code == ha.ExitSuccess:
		q.failedStarts[sid] = 0
	case code != ha.ExitError:
	case q.failedStarts[sid] >= maxRestart:
		q.round.log(ha.LevelErr, "unable to start service %s on local node after %d retries", sid, q.failedStarts[sid])
		q.failedStarts[sid] = 0
	default:
		q.failedStarts[sid]++
		q.round.log(ha.LevelWarning, "restart policy: retry number %d for service '%s'", q.failedStarts[sid], sid)
		return ha.ExitTryAgain
	}
	return code
}

// forgetOldResults removes the results of orders that the master has replaced.
func (q *queue) forgetOldResults() {
	valid := map[string]bool{}
	for _, s := range q.master.services {
		valid[s.UID] = true
	}
	maps.DeleteFunc(q.results, func(uid string, _ ha.Result) bool { return !valid[uid] })
}
