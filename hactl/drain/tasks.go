package drain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// job is a task that this driver has started.
type job struct {
	task   record.Task
	handle Job
	result Result
}

func (d *driver) hasJob(sid ha.SID) bool {
	return slices.ContainsFunc(d.jobs, func(j job) bool { return j.task.SID == sid })
}

func (d *driver) countJobs(action record.Action) (count int) {
	for _, j := range d.jobs {
		if j.task.Action == action {
			count++
		}
	}
	return count
}

// hasMigration reports whether a task is running for a guest that is being moved.
func (d *driver) hasMigration() bool {
	return slices.ContainsFunc(d.jobs, func(j job) bool { return !slices.Contains(d.run.Options.Stop, j.task.SID) })
}

// hasTasks reports whether a task is running, or has not been verified yet.
func (d *driver) hasTasks() bool { return len(d.jobs) > 0 || len(d.finished) > 0 }

// move begins the next task of a move. For a VM of --restart, that is first its shutdown.
func (d *driver) move(ctx context.Context, v view, g *record.Guest, way whatif.Departure) error {
	now, _ := v.guest(g.SID)
	traits, err := d.traits(ctx, g.SID, now.Node)
	if err != nil {
		return err
	}
	task := record.Task{
		Action: record.Migrate, SID: g.SID, Node: now.Node, Target: way.Target, Runs: now.Running,
		LocalDisks: way.LocalDisks || d.run.Options.CopyDisks,
	}
	switch {
	case !now.Running:
	case way.Way == whatif.Live:
		task.Conntrack = v.host(now.Node).Conntrack && v.host(way.Target).Conntrack
	case g.SID.Type() == "vm":
		task = record.Task{Action: record.Shutdown, SID: g.SID, Node: now.Node, Timeout: shutdownTimeout(traits.Startup)}
	case traits.Startup.Down != nil:
		task.Timeout = shutdownTimeout(traits.Startup)
	}
	if way.Target != d.run.Turn.Node {
		g.Target = way.Target
	}
	g.InTransit = g.InTransit || now.Running
	g.Unready = false
	g.Booted = way.Way != whatif.Live
	return d.begin(ctx, task)
}

// start starts a guest that the run has taken down, where it is. A failed migration can leave its process on another node,
// so both nodes of its move have to answer.
func (d *driver) start(ctx context.Context, v view, g *record.Guest) error {
	home := v.Home(g.SID)
	for _, node := range []string{d.run.Turn.Node, g.Target} {
		if err := v.host(node).Err; node != "" && err != nil {
			return err
		}
	}
	for _, node := range slices.Sorted(maps.Keys(v.hosts)) {
		if node != home && slices.Contains(v.hosts[node].Processes, g.SID) {
			text := fmt.Sprintf("%s is not started on %s, because it still has a process on %s", g.SID, home, node)
			d.progressOf(g.SID).harm(about(guestDown, g.SID, text), false)
			d.excuseAccepted()
			return nil
		}
	}
	g.Booted = true
	return d.begin(ctx, record.Task{Action: record.Start, SID: g.SID, Node: home, Runs: true})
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
	d.survey.working = append(d.survey.working, task.SID)
	return nil
}

// reap collects the tasks that have ended.
func (d *driver) reap() {
	for _, j := range slices.Clone(d.jobs) {
		if j.result = j.handle.Result(); !j.result.Ended {
			continue
		}
		sid := j.task.SID
		d.jobs = slices.DeleteFunc(d.jobs, func(other job) bool { return other.task.SID == sid })
		d.run.Turn.Tasks = slices.DeleteFunc(d.run.Turn.Tasks, func(task record.Task) bool { return task.SID == sid })
		d.finished = append(d.finished, j)
		d.progressed = d.Clock.Now()
	}
}

// verifyTasks checks whether the finished tasks have had their effect.
func (d *driver) verifyTasks(p *pending, v view) {
	var unverified []job
	for _, j := range d.finished {
		sid := j.task.SID
		switch now, isKnown := v.guest(sid); {
		case v.Home(sid) == "":
		case isKnown:
			d.judgeTask(j, now)
		default:
			p.add("%s", v.whyUnknown(sid))
			unverified = append(unverified, j)
		}
	}
	d.finished = unverified
}

func (d *driver) judgeTask(j job, now Guest) {
	task, state := j.task, d.progressOf(j.task.SID)
	lack := lackOfEffect(task, now)
	if lack == "" && j.result.Failed {
		lack = "it is on " + now.Node + ", but its task has reported an error"
	}
	state.complaint = j.result.Complaint
	hasStayed := now.Node == task.Node
	switch {
	case lack == "":
		d.reportEffect(task)
	case hasStayed && state.collides(j.result.Complaint):
	case task.Action == record.Shutdown:
		state.obstruct(Objection{Text: j.failure(lack + ", and is not stopped by force")})
	case task.Runs && !now.Running:
		text := j.failure("it does not run on " + now.Node)
		state.harm(about(guestDown, task.SID, text), task.Action == record.Migrate)
	case hasStayed:
		d.noteFailedMove(task.SID, task.Target, j.failure(lack))
	default:
		state.harm(Objection{Text: j.failure(lack)}, true)
	}
}

// taskStartup is how long a task may take to show itself on its node.
const taskStartup = 30 * time.Second

// awaitEarlierTasks waits for the tasks of a driver that has died. Each has had its effect, or enough time to either finish
// or show itself, after which every phase waits for it.
func (d *driver) awaitEarlierTasks(ctx context.Context) error {
	begun := d.Clock.Now()
	for turn := &d.run.Turn; len(turn.Tasks) > 0; {
		hosts := d.Nodes.Inspect(ctx, destinations(turn.Tasks)...)
		turn.Tasks = slices.DeleteFunc(turn.Tasks, func(task record.Task) bool {
			hasEffect := lackOfEffect(task, hosts[task.Destination()].Guests[task.SID]) == ""
			return hasEffect || d.Clock.Now().Sub(begun) >= taskStartup
		})
		if len(turn.Tasks) == 0 {
			break
		}
		if err := d.publish(ctx, []string{"an earlier task may still be running: " + describe(turn.Tasks[0])}); endsDriver(err) {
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
func lackOfEffect(task record.Task, now Guest) string {
	switch {
	case now.Node != task.Destination():
		return "it is not on " + task.Destination()
	case now.Lock == ha.LockMigrate:
		return "it is still locked on " + now.Node
	case task.Runs && !now.Running:
		return "it does not run on " + now.Node
	case task.Action == record.Shutdown && now.Running:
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

// reportEffect adds a task that has succeeded to the progress. [driver.followGuest] reports the guests of --stop, which the
// boot can start too.
func (d *driver) reportEffect(task record.Task) {
	switch g := d.run.Turn.Guest(task.SID); {
	case task.Action == record.Migrate:
		d.step("%s has moved from %s to %s", task.SID, task.Node, task.Target)
	case task.Action == record.Shutdown:
		d.step("%s is shut down", task.SID)
	case g != nil && !g.Stopped:
		d.step("%s runs again on %s", task.SID, task.Node)
	}
}
