package drain

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

const (
	// quickPoll is the pause between looks at the files. slowPoll is the shortest pause between two surveys without news, and
	// longestPause the longest. Each survey starts pvesh on every node, which takes seconds.
	quickPoll    = 500 * time.Millisecond
	slowPoll     = 3 * time.Second
	longestPause = 15 * time.Second
	// heartbeat is how often a waiting driver writes the record, to show that it lives.
	heartbeat = 30 * time.Second
	// haltPatience is how long a driver tries to store that it has halted, for example while it has no quorum.
	haltPatience = 2 * time.Minute
)

// driver does the I/O of a run: it gathers a survey, calls [Step], stores the record and executes the actions.
type driver struct {
	*Env
	run Run

	saved     time.Time // when the record was last written
	savedStep int       // its last step at that time
	changed   time.Time // when the cluster last had news

	jobs      map[ha.SID]Job
	actionErr error
	refreshed string // the node whose package lists have been fetched
}

// Drive executes the run that a command has handed to this node, or that waits for this boot of it. It returns when the run
// is over, drained or halted, and at once if there is no such run. If ctx ends, the record is left as it is.
func Drive(ctx context.Context, env *Env) error {
	d, boot, err := ownRun(ctx, env)
	if d == nil {
		return err
	}
	isRequested := d.run.State == record.Requested && d.run.Driver.Boot == boot.ID
	hasRebooted := d.run.RebootsDriver() && d.run.Turn.Boot != boot.ID
	switch last, _ := env.LastRecord(ctx); { // one that cannot be read says nothing about this run
	case last != nil && last.ID == d.run.ID && last.Driver.Term >= d.run.Driver.Term:
		err = errors.New("it had already ended, and an old copy of its record has come back")
	case isRequested || hasRebooted:
		d.run.State, d.run.Driver.Boot = record.Running, boot.ID
		err = d.drive(ctx)
	default:
		err = fmt.Errorf("%s was interrupted while it was driving the run", env.Node)
	}
	switch {
	case ctx.Err() != nil, errors.Is(err, ErrSuperseded):
		return nil //nolint:nilerr // DriverEnded or the other driver takes care of the run
	case err == nil, d.run.State == record.Halted:
		return err
	}
	return d.abort(ctx, err.Error(), haltPatience)
}

// DriverEnded halts a run whose driver on this node has died, or has been stopped. The exception is the driver that has
// ordered the shutdown which stops it.
func DriverEnded(ctx context.Context, env *Env) error {
	d, boot, err := ownRun(ctx, env)
	if d == nil || d.run.State != record.Running {
		return err
	}
	if d.run.RebootsDriver() && d.run.Turn.Boot == boot.ID && boot.Stopping {
		return nil
	}
	return d.abort(ctx, "pve-ha-drain.service on "+env.Node+" has ended unexpectedly", 0)
}

// ownRun returns a driver for the stored run if this node is to drive it, and otherwise nil.
func ownRun(ctx context.Context, env *Env) (*driver, Boot, error) {
	run, err := env.Record(ctx)
	if run == nil || !run.HasDriver() || run.Driver.Node != env.Node {
		return nil, Boot{}, err
	}
	boot, err := env.Nodes.Boot(ctx, env.Node)
	if err != nil {
		return nil, boot, err
	}
	return &driver{Env: env, run: NewRun(run, env.Clock.Now()), savedStep: run.LastStep()}, boot, nil
}

// drive makes steps until the run needs no driver.
func (d *driver) drive(ctx context.Context) error {
	err := d.commit(ctx, d.run.Record, d.run.timeout())
	for err == nil && d.run.State == record.Running {
		before, began := d.run.Turn, d.Clock.Now()
		surveyCtx, cancel := context.WithCancel(ctx)
		survey := d.gather(surveyCtx)
		next, actions := Step(d.run, survey)
		cancel()
		if err = ctx.Err(); err == nil {
			err = d.apply(ctx, next, actions)
		}
		isSamePhase := d.run.Turn.Node == before.Node && d.run.Turn.Phase == before.Phase
		switch {
		case err != nil || d.run.State != record.Running:
		case isSamePhase || len(d.run.Waiting) > 0:
			err = d.awaitNews(ctx, survey, survey.Time.Sub(began))
		default:
			d.changed, d.actionErr = d.Clock.Now(), nil
		}
	}
	return err
}

// apply stores the result of a step, and executes its actions. A step whose intentions cannot be stored is made again.
func (d *driver) apply(ctx context.Context, next Run, actions []Action) error {
	if next.State == record.Halted {
		return d.storeHalt(ctx, next, actions, haltPatience)
	}
	hasIntentions := len(actions) > 0 || next.State != d.run.State || next.Turn.Phase != d.run.Turn.Phase
	hasNews := next.LastStep() != d.savedStep || !slices.Equal(next.Waiting, d.run.Waiting)
	var err error
	switch {
	case slices.Contains(actions, Action(OrderReboot{})):
		err = d.lapse(d.run.Record)
	case hasIntentions || hasNews || d.Clock.Now().Sub(d.saved) >= heartbeat:
		err = d.save(ctx, next.Record)
	}
	if endsDriver(err) || err != nil && d.Clock.Now().Sub(d.saved) >= d.run.timeout() {
		return err
	}
	if err != nil && hasIntentions {
		return nil
	}
	d.run = next
	maps.DeleteFunc(d.jobs, func(sid ha.SID, _ Job) bool { return next.Turn.Task(sid) == nil })
	if len(actions) > 0 {
		d.changed = d.Clock.Now()
		d.actionErr = d.executeAll(ctx, actions)
	}
	return nil
}

func (d *driver) executeAll(ctx context.Context, actions []Action) (first error) {
	for _, action := range actions {
		if err := d.execute(ctx, action); first == nil {
			first = err
		}
	}
	return first
}

func (d *driver) execute(ctx context.Context, action Action) error {
	turn := d.run.Turn
	switch a := action.(type) {
	case BeginTask:
		delete(d.jobs, a.SID)
		job, err := d.Nodes.Begin(ctx, a.Task)
		if err == nil {
			lazymap.Set(&d.jobs, a.SID, job)
		}
		return err
	case QueueCommand:
		return d.Queue(ctx, a.Command)
	case RequestState:
		return d.Request(ctx, a.SID, a.State)
	case SetNoout:
		return d.Ceph.SetNoout(ctx, a.OSDs)
	case ClearNoout:
		return d.Ceph.ClearNoout(ctx, a.OSDs)
	case BeginUpgrade:
		return d.Apt.Upgrade(ctx, turn.Node, turn.Upgrade, turn.Packages)
	case OrderReboot:
		defer d.save(ctx, d.run.Record) //nolint:errcheck // only its progress is new, and this node may be going down
		return d.Nodes.Reboot(ctx, turn.Node, turn.Boot)
	case Notify:
		return d.Notify(ctx, a.Notice)
	}
	return fmt.Errorf("%T is no action", action)
}

// awaitNews returns when something has happened on which the next step can depend, and otherwise after a pause that grows
// while the run waits.
func (d *driver) awaitNews(ctx context.Context, last *Survey, took time.Duration) error {
	pause := min(max(d.Clock.Now().Sub(d.changed)/2, slowPoll), longestPause)
	isMoving := slices.ContainsFunc(d.run.Turn.Guests, func(g record.Guest) bool { return g.State == record.Moving })
	switch {
	case d.run.Turn.Phase == record.Upgrading:
		return d.Clock.Sleep(ctx, slowPoll)
	case last.Hosts == nil || last.Err != nil:
		return d.Clock.Sleep(ctx, time.Second)
	case isMoving:
		pause = min(max(pause, longestPause/2, 2*took), heartbeat) // leave the processors to the migrations
	}
	poll := quickPoll
	if pause >= longestPause && !isMoving && len(d.jobs) == 0 {
		poll = slowPoll
	}
	for range pause / poll {
		if err := d.Clock.Sleep(ctx, poll); err != nil {
			return err
		}
		if d.hasNews(ctx, last) {
			d.changed = d.Clock.Now()
			break
		}
	}
	return nil
}

// hasNews reports whether a guest of the turn has come to rest since a survey, or a node or a request has changed.
func (d *driver) hasNews(ctx context.Context, last *Survey) bool {
	s, err := d.Snapshot(ctx)
	if err != nil {
		return false
	}
	for _, g := range d.run.Turn.Guests {
		if job := d.jobs[g.SID]; job != nil {
			if job.Result().Ended && !last.Jobs[g.SID].Ended {
				return true
			}
			continue
		}
		before, now := last.Before.Service(g.SID).Status, s.Service(g.SID).Status
		isAtRest := now.State == "" || now.State == ha.Stopped || now.State == ha.Error || now.State == ha.Started && now.Running
		if isAtRest && (hasChanged(last.Before, s, g.SID) || countFailedMoves(now) > countFailedMoves(before)) {
			return true
		}
	}
	node := d.run.Turn.Node
	isSameNode := s.Manager.NodeStatus[node] == last.Manager.NodeStatus[node] && s.LRM(node).Mode == last.LRM(node).Mode
	requests, err := d.requestsFor(ctx, d.run.Record)
	return !isSameNode || !maps.Equal(s.Online, last.Online) || err == nil && requests != last.Requests
}

// abort halts a run that its driver cannot continue. HA gets back the guests that it ignores for a shutdown.
func (d *driver) abort(ctx context.Context, reason string, patience time.Duration) error {
	if err := d.awaitShutdownStart(ctx); err != nil {
		return err
	}
	s := newStep(d.run, &Survey{Snapshot: snapshot.Read(ctx, d.Cluster, d.Node, d.Clock.Now), Time: d.Clock.Now()})
	for _, g := range s.guests() {
		isIgnored := g.State == record.Ignored && s.Services[g.SID].State == ha.RequestIgnored
		if isIgnored && d.Request(ctx, g.SID, g.startedState()) == nil {
			s.become(g, record.Up)
		}
	}
	reasons := []Objection{objectf(failed, "%s", reason)}
	if len(s.run.Waiting) > 0 { // that may be a failure for which it was about to halt
		reasons = append(reasons, objectf(failed, "its last state was: %s", strings.Join(s.run.Waiting, "; ")))
	}
	s.halt(reasons)
	if err := d.storeHalt(ctx, s.run, s.actions, patience); !errors.Is(err, ErrSuperseded) {
		return err
	}
	return nil
}

// awaitShutdownStart gives the task of an ignored guest the time to start. If HA got the guest back earlier, Proxmox VE
// would pass the shutdown on to HA, which would use force.
func (d *driver) awaitShutdownStart(ctx context.Context) error {
	hasShutdown := func(g record.Guest) bool { return g.State == record.Ignored && d.run.Turn.Task(g.SID) != nil }
	if !slices.ContainsFunc(d.run.Turn.Guests, hasShutdown) {
		return nil
	}
	return d.Clock.Sleep(ctx, taskStartup)
}

// storeHalt stores a halted run, and then sends the notification. If the record cannot be written, the other nodes see that
// the driver is gone.
func (d *driver) storeHalt(ctx context.Context, halted Run, actions []Action, patience time.Duration) error {
	d.run = halted
	if err := d.commit(ctx, halted.Record, patience); err != nil {
		return fmt.Errorf("%s: %w", snapshot.NewDrainReport(halted.Record).Text, err)
	}
	return d.executeAll(ctx, actions)
}

// endsDriver reports whether an error is one after which the driver must not try again.
func endsDriver(err error) bool {
	_, halts := errors.AsType[Objection](err)
	return halts || errors.Is(err, ErrSuperseded)
}

// save writes a record, and logs its new steps.
func (d *driver) save(ctx context.Context, r *record.Record) error {
	if err := d.renew(ctx, r); err != nil {
		return err
	}
	d.logSteps(r, d.savedStep)
	d.saved, d.savedStep = d.Clock.Now(), r.LastStep()
	return nil
}

// beat shows between two slow questions that the driver lives. The next step reports any error.
func (d *driver) beat(ctx context.Context) {
	if d.Clock.Now().Sub(d.saved) >= heartbeat {
		_ = d.save(ctx, d.run.Record)
	}
}

// commit is save with further tries.
func (d *driver) commit(ctx context.Context, r *record.Record, patience time.Duration) error {
	begun := d.Clock.Now()
	for {
		err := d.save(ctx, r)
		if err == nil || endsDriver(err) || d.Clock.Now().Sub(begun) >= patience {
			return err
		}
		if err := d.Clock.Sleep(ctx, quickPoll); err != nil {
			return err
		}
	}
}
