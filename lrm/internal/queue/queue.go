// Package queue holds the pending commands for the guests of this node, and their results. The LRM's runner
// executes them. The other components consult the queue because a guest with a pending command may start or stop at
// any moment.
package queue

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// Job is a command that waits or is being executed.
type Job struct {
	Command  action.Command
	Running  bool
	ThenStop bool // the node goes down: stop the service after this command

	Began     ha.Instant // when it got its worker
	Tries     int        // times the service was considered for a worker
	NotBefore ha.Instant // end of the pause after a failure
}

// Stops reports whether the job includes a stop that the LRM has issued itself.
func (j Job) Stops() bool { return j.Command.UID == "" || j.ThenStop }

// Queue has at most one job for each service, and the results for the master.
type Queue struct {
	jobs    map[ha.SID]*Job
	results map[string]ha.Result // by the UID of their command
}

// New returns a queue with the running commands of an earlier process.
func New(adopted []action.Command) *Queue {
	q := &Queue{jobs: map[ha.SID]*Job{}, results: map[string]ha.Result{}}
	for _, cmd := range adopted {
		q.jobs[cmd.SID] = &Job{Command: cmd, Running: true}
	}
	return q
}

// Len returns how many commands are not finished.
func (q *Queue) Len() int { return len(q.jobs) }

// Has reports whether a service has a job.
func (q *Queue) Has(sid ha.SID) bool { return q.jobs[sid] != nil }

// Job returns a copy of the job of a service, if it has one.
func (q *Queue) Job(sid ha.SID) (Job, bool) {
	if j := q.jobs[sid]; j != nil {
		return *j, true
	}
	return Job{}, false
}

// All yields copies of the jobs in an unspecified sequence.
func (q *Queue) All() iter.Seq2[ha.SID, Job] {
	return func(yield func(ha.SID, Job) bool) {
		for sid, j := range q.jobs {
			if !yield(sid, *j) {
				return
			}
		}
	}
}

// Running returns how many jobs are being executed.
func (q *Queue) Running() int {
	n := 0
	for _, j := range q.jobs {
		if j.Running {
			n++
		}
	}
	return n
}

// Result returns the result of a command, if it has one.
func (q *Queue) Result(uid string) (ha.Result, bool) {
	result, known := q.results[uid]
	return result, known
}

// Results returns a copy of all results.
func (q *Queue) Results() map[string]ha.Result { return maps.Clone(q.results) }

// Add queues a command, unless the service has a running job. It replaces a waiting command of the same service and
// inherits its place.
//
// A command that already has a result is not executed again, because the master would ignore the second result. The
// exception is a stopped service: the master needs no result for it, and it must stay stopped even without a
// master.
func (q *Queue) Add(cmd action.Command) { q.AddLater(cmd, 0) }

// AddLater is Add for a command that must not begin before a time.
func (q *Queue) AddLater(cmd action.Command, notBefore ha.Instant) {
	waiting, _ := q.Job(cmd.SID)
	if !waiting.Running && (!q.HasResult(cmd) || cmd.UID == "" || cmd.State == ha.Stopped) {
		q.jobs[cmd.SID] = &Job{Command: cmd, Tries: waiting.Tries, NotBefore: notBefore}
	}
}

// Fail records a failure for the master's command without executing it.
func (q *Queue) Fail(sid ha.SID, s *ha.ServiceStatus) {
	q.Complete(action.Command{SID: sid, UID: s.UID, State: s.State}, ha.ExitError)
}

// Stop queues a stop of a service. If the service has a running job, the stop follows it.
func (q *Queue) Stop(sid ha.SID) {
	if j := q.jobs[sid]; j != nil && j.Running {
		j.ThenStop = true
	}
	q.Add(action.OwnStop(sid))
}

// ExpediteStops sets the timeout of the LRM's own waiting stops, and drops those for which done returns true.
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

// HasStops reports whether a stop that the LRM has issued itself is still pending.
func (q *Queue) HasStops() bool {
	for _, j := range q.jobs {
		if j.Stops() {
			return true
		}
	}
	return false
}

// JobOf returns the job with the service and the UID of cmd, or nil.
func (q *Queue) JobOf(cmd action.Command) *Job {
	if j := q.jobs[cmd.SID]; j != nil && j.Command.UID == cmd.UID {
		return j
	}
	return nil
}

// HasResult reports whether a command has a result.
func (q *Queue) HasResult(cmd action.Command) bool {
	_, known := q.results[cmd.UID]
	return known
}

// Complete records an exit code as the result of a command.
func (q *Queue) Complete(cmd action.Command, code ha.ExitCode) {
	q.results[cmd.UID] = ha.Result{SID: cmd.SID, State: cmd.State, ExitCode: code}
}

// Due returns the commands that can begin, the longest waiting first.
func (q *Queue) Due(now ha.Instant) []action.Command {
	jobs := make([]*Job, 0, len(q.jobs))
	for _, j := range q.jobs {
		if !j.Running && now >= j.NotBefore {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, func(a, b *Job) int {
		return cmp.Or(cmp.Compare(b.Tries, a.Tries), cmp.Compare(a.Command.SID, b.Command.SID))
	})
	due := make([]action.Command, len(jobs))
	for i, j := range jobs {
		due[i] = j.Command
	}
	return due
}

// Get returns the job of a service so that the caller can update it, or nil.
func (q *Queue) Get(sid ha.SID) *Job { return q.jobs[sid] }

// Put inserts a job unconditionally, replacing any other job of its service.
func (q *Queue) Put(j *Job) { q.jobs[j.Command.SID] = j }

// Remove drops the job of a service.
func (q *Queue) Remove(sid ha.SID) { delete(q.jobs, sid) }

// SetResult records the result of the command with the given UID.
func (q *Queue) SetResult(uid string, result ha.Result) { q.results[uid] = result }

// AllResults iterates over the results by UID.
func (q *Queue) AllResults() iter.Seq2[string, ha.Result] { return maps.All(q.results) }

// DropResult removes the result of the command with the given UID.
func (q *Queue) DropResult(uid string) { delete(q.results, uid) }

// Hold is a command that must not begin yet, with the reason.
type Hold struct {
	Command action.Command
	Wait    ha.Wait
}
