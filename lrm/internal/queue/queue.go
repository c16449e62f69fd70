// Package queue has the orders for the guests of this node and their results. The [Queue] holds them. The
// [Runner] takes the master's orders into it, has workers carry them out, and decides what is tried again and when.
package queue

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// Job is an order that waits or is being carried out.
type Job struct {
	Command  action.Command
	Running  bool
	ThenStop bool // the node goes down: stop the service after this order

	began     ha.Epoch // when it got its worker
	tries     int      // times the service was considered for a worker
	notBefore ha.Epoch // end of the pause after a failure
}

// Stops reports whether the job ends with a stop that the LRM has ordered itself.
func (j Job) Stops() bool { return j.Command.UID == "" || j.ThenStop }

// Queue has at most one job for each service, and the results for the master.
type Queue struct {
	jobs    map[ha.SID]*Job
	results map[string]ha.Result // by the UID of their order
}

// NewQueue returns a queue with the running orders of an earlier process.
func NewQueue(adopted []action.Command) *Queue {
	q := &Queue{jobs: map[ha.SID]*Job{}, results: map[string]ha.Result{}}
	for _, o := range adopted {
		q.jobs[o.SID] = &Job{Command: o, Running: true}
	}
	return q
}

// Len returns how many orders are not finished.
func (q *Queue) Len() int { return len(q.jobs) }

// Has reports whether a service has a job.
func (q *Queue) Has(sid ha.SID) bool { return q.jobs[sid] != nil }

// Job returns the job of a service, if it has one.
func (q *Queue) Job(sid ha.SID) (Job, bool) {
	if j := q.jobs[sid]; j != nil {
		return *j, true
	}
	return Job{}, false
}

// All yields the jobs in no order.
func (q *Queue) All() iter.Seq2[ha.SID, Job] {
	return func(yield func(ha.SID, Job) bool) {
		for sid, j := range q.jobs {
			if !yield(sid, *j) {
				return
			}
		}
	}
}

// Running returns how many jobs are being carried out.
func (q *Queue) Running() int {
	n := 0
	for _, j := range q.jobs {
		if j.Running {
			n++
		}
	}
	return n
}

// Result returns the result of an order, if it has one.
func (q *Queue) Result(uid string) (ha.Result, bool) {
	result, known := q.results[uid]
	return result, known
}

// Results returns a copy of all results.
func (q *Queue) Results() map[string]ha.Result { return maps.Clone(q.results) }

// Add puts an order into the queue. It replaces a waiting one of the same service,
// which keeps its place. An order that has a result is not carried out again, as the master
// would ignore the second result. The exception is a stopped service: the master needs no
// result for it, and it must stay stopped even without a master.
func (q *Queue) Add(o action.Command) { q.AddLater(o, 0) }

// AddLater is Add for an order that must not begin before a time.
func (q *Queue) AddLater(o action.Command, notBefore ha.Epoch) {
	waiting, _ := q.Job(o.SID)
	if !waiting.Running && (!q.answered(o) || o.UID == "" || o.State == ha.Stopped) {
		q.jobs[o.SID] = &Job{Command: o, tries: waiting.tries, notBefore: notBefore}
	}
}

// Fail answers the master's order for a service with a failure, without carrying it out.
func (q *Queue) Fail(sid ha.SID, s *ha.ServiceStatus) {
	q.answer(action.Command{SID: sid, UID: s.UID, State: s.State}, ha.ExitError)
}

// Stop queues a stop of a service. If an order of it is running, the stop follows that.
func (q *Queue) Stop(sid ha.SID) {
	if j := q.jobs[sid]; j != nil && j.Running {
		j.ThenStop = true
	}
	q.Add(action.OwnStop(sid))
}

// ExpediteStops gives the LRM's own stops that wait a timeout, and drops those that are done.
func (q *Queue) ExpediteStops(timeout string, done func(ha.SID) bool) {
	for sid, j := range q.jobs {
		switch {
		case j.Command.UID != "" || j.Running:
		case done(sid):
			delete(q.jobs, sid)
		default:
			j.Command.Timeout = timeout
		}
	}
}

// HasStops reports whether a service is still to be stopped by an order of the LRM itself.
func (q *Queue) HasStops() bool {
	for _, j := range q.jobs {
		if j.Stops() {
			return true
		}
	}
	return false
}

// jobOf returns the job that has this very order, or nil.
func (q *Queue) jobOf(o action.Command) *Job {
	if j := q.jobs[o.SID]; j != nil && j.Command.UID == o.UID {
		return j
	}
	return nil
}

func (q *Queue) answered(o action.Command) bool {
	_, known := q.results[o.UID]
	return known
}

func (q *Queue) answer(o action.Command, code ha.ExitCode) {
	q.results[o.UID] = ha.Result{SID: o.SID, State: o.State, ExitCode: code}
}

// due returns the orders that can begin, the longest waiting first.
func (q *Queue) due(now ha.Epoch) []action.Command {
	var jobs []*Job
	for _, j := range q.jobs {
		if !j.Running && now >= j.notBefore {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, func(a, b *Job) int {
		return cmp.Or(cmp.Compare(b.tries, a.tries), cmp.Compare(a.Command.SID, b.Command.SID))
	})
	due := make([]action.Command, len(jobs))
	for i, j := range jobs {
		due[i] = j.Command
	}
	return due
}
