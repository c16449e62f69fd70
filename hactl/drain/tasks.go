package drain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// job is a task that this driver has started.
type job struct {
	task   record.Task
	handle Job
	result Result
}

// prepare returns the task for a guest just before it is started, and notes in the record what the task will change.
type prepare func(ctx context.Context, s *snapshot.Snapshot, sid ha.SID) (record.Task, error)

// errChanged means that somebody else has moved a guest or put it under HA, so that it gets no task.
var errChanged = platform.NewError("the {guest} has been changed")

// runTasks runs one task for each of some guests, max_workers at a time, and verifies their results. After the first
// failure it starts no more, and halts the run.
func (d *driver) runTasks(ctx context.Context, sids []ha.SID, next prepare) error {
	err := d.await(ctx, quickPoll, func(ctx context.Context, s *snapshot.Snapshot) (pending, error) {
		for len(sids) > 0 && len(d.jobs) < cmp.Or(s.Datacenter.MaxWorkers, hacfg.DefaultMaxWorkers) {
			task, err := next(ctx, s, sids[0])
			if err == nil {
				err = d.begin(ctx, task)
			}
			if err != nil && !errors.Is(err, errChanged) {
				return pending{}, err
			}
			sids = sids[1:]
		}
		return pending{}, nil
	})
	if err != nil {
		return err
	}
	return d.await(ctx, slowPoll, d.verifyTasks)
}

func (d *driver) begin(ctx context.Context, task record.Task) error {
	turn := &d.run.Turn
	before := turn.Tasks
	turn.Tasks = append(slices.Clone(before), task)
	if err := d.save(ctx); err != nil {
		turn.Tasks = before
		return err
	}
	handle, err := d.Nodes.Begin(ctx, task)
	if err != nil {
		turn.Tasks = before
		return err
	}
	d.jobs = append(d.jobs, job{task: task, handle: handle})
	return nil
}

// reap collects the tasks that have ended. A migration that has reported an error or left its guest behind is a failure at once, so that no
// further one begins.
func (d *driver) reap(ctx context.Context) error {
	for _, j := range slices.Clone(d.jobs) {
		if j.result = j.handle.Result(); !j.result.Ended {
			continue
		}
		guests, err := d.Cluster.Guests(ctx)
		if err != nil {
			return err
		}
		sid := j.task.SID
		d.jobs = slices.DeleteFunc(d.jobs, func(other job) bool { return other.task.SID == sid })
		d.run.Turn.Tasks = slices.DeleteFunc(d.run.Turn.Tasks, func(task record.Task) bool { return task.SID == sid })
		d.progressed = d.Clock.Now()
		switch home, _ := guests.Named(sid.Name()); {
		case home.Node != j.task.Destination():
			d.failures = append(d.failures, j.failure("it is not on "+j.task.Destination()))
		case j.result.Failed:
			d.failures = append(d.failures, j.failure("it is on "+home.Node+", but its task has reported an error"))
		default:
			d.finished = append(d.finished, j)
		}
	}
	return nil
}

// verifyTasks asks the nodes whether the finished tasks have had their effect.
func (d *driver) verifyTasks(ctx context.Context, _ *snapshot.Snapshot) (pending, error) {
	var tasks []record.Task
	for _, j := range d.finished {
		tasks = append(tasks, j.task)
	}
	guests, err := d.Nodes.Guests(ctx, destinations(tasks)...)
	if err != nil {
		return pending{}, err
	}
	var failures []string
	for _, j := range d.finished {
		if lack := lackOfEffect(j.task, guests); lack != "" {
			failures = append(failures, j.failure(lack))
		} else {
			d.step("%s", describeEffect(j.task))
		}
	}
	d.finished = nil
	if failures != nil {
		return pending{}, haltError{failures}
	}
	return pending{}, nil
}

// taskStartup is how long a task may take to lock its guest.
const taskStartup = 30 * time.Second

// awaitEarlierTasks waits for the tasks of a driver that has died. Each has had its effect, or enough time to either finish
// or lock its guest, for which every phase waits.
func (d *driver) awaitEarlierTasks(ctx context.Context) error {
	begun := d.Clock.Now()
	for turn := &d.run.Turn; len(turn.Tasks) > 0; {
		guests, err := d.Nodes.Guests(ctx, destinations(turn.Tasks)...)
		turn.Tasks = slices.DeleteFunc(turn.Tasks, func(task record.Task) bool {
			hasEffect := err == nil && lackOfEffect(task, guests) == ""
			return hasEffect || d.Clock.Now().Sub(begun) >= taskStartup+time.Duration(task.Timeout)*time.Second
		})
		if len(turn.Tasks) == 0 {
			break
		}
		if err := d.publish(ctx, []string{"an earlier task may still be running: " + describe(turn.Tasks[0])}); errors.Is(err, ErrSuperseded) {
			return err
		}
		if err := d.Clock.Sleep(ctx, slowPoll); err != nil {
			return err
		}
	}
	return nil
}

func destinations(tasks []record.Task) (nodes []string) {
	for _, task := range tasks {
		nodes = append(nodes, task.Destination())
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// lackOfEffect returns what shows that a task has not succeeded, or "".
func lackOfEffect(task record.Task, guests map[ha.SID]Guest) string {
	switch g := guests[task.SID]; {
	case g.Node != task.Destination():
		return "it is not on " + task.Destination()
	case g.Lock == "migrate":
		return "it is still locked on " + g.Node
	case task.Runs && !g.Running:
		return "it does not run on " + g.Node
	case task.Action == record.Shutdown && g.Running:
		return "it still runs"
	}
	return ""
}

func (j job) failure(lack string) string {
	what := "the " + string(j.task.Action)
	if j.task.Action == record.Migrate {
		what = "the migration"
	}
	text := fmt.Sprintf("%s of %s has failed: %s", what, j.task.SID, lack)
	if j.result.Complaint != "" {
		text += " (" + j.result.Complaint + ")"
	}
	return text
}

func describe(task record.Task) string {
	switch task.Action {
	case record.Migrate:
		return fmt.Sprintf("%s is moving from %s to %s", task.SID, task.Node, task.Target)
	case record.Shutdown:
		return fmt.Sprintf("%s is shutting down", task.SID)
	case record.Start:
	}
	return fmt.Sprintf("%s is starting", task.SID)
}

func describeEffect(task record.Task) string {
	switch task.Action {
	case record.Migrate:
		return fmt.Sprintf("%s has moved from %s to %s", task.SID, task.Node, task.Target)
	case record.Shutdown:
		return fmt.Sprintf("%s is shut down", task.SID)
	case record.Start:
	}
	return fmt.Sprintf("%s runs again on %s", task.SID, task.Node)
}
