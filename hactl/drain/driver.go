package drain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// driver executes a run. Its record is ahead of the stored one between a change and the next save.
type driver struct {
	*Env
	run *record.Record

	saved      time.Time // when the record was last written
	savedStep  int       // its last step at that time
	progressed time.Time // when the run last made progress

	jobs     []job
	finished []job // those whose result has not been verified yet

	survey     *survey              // the latest answers of the nodes
	progress   map[ha.SID]*progress // of the guests of this turn
	worseSince map[string]time.Time // by the name of a regression
	// pausing means that the administrator has asked for a halt, so that only the moves under way are finished.
	pausing bool

	// ordered means that this process has ordered the reboot of the current node. orderErr is what the call has said.
	ordered  bool
	orderErr error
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
		err = haltf("it had already ended, and an old copy of its record has come back")
	case isRequested || hasRebooted:
		d.run.State, d.run.Driver.Boot = record.Running, boot.ID
		err = d.drive(ctx)
	default:
		err = haltf("%s was interrupted while it was driving the run", env.Node)
	}
	return d.end(ctx, err)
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
	return d.halt(ctx, haltError{reasons: []string{"pve-ha-drain.service on " + env.Node + " has ended unexpectedly"}}, 0)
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
	return &driver{Env: env, run: run, savedStep: run.LastStep(), progressed: env.Clock.Now()}, boot, nil
}

// drive runs one phase after the other.
func (d *driver) drive(ctx context.Context) error {
	if err := d.commit(ctx, d.timeout()); err != nil {
		return err
	}
	if err := d.awaitEarlierTasks(ctx); err != nil {
		return err
	}
	for d.run.State == record.Running {
		d.progressed = d.Clock.Now()
		switch err := d.runPhase(ctx); {
		case errors.Is(err, errCanceled):
			d.run.Turn.Phase = record.Returning
			d.forgetObstacles()
		case err != nil:
			return err
		}
		d.run.Waiting = nil
		if err := d.commit(ctx, d.timeout()); err != nil {
			return err
		}
	}
	return nil
}

// runPhase executes the current phase, and chooses the next.
func (d *driver) runPhase(ctx context.Context) error {
	switch d.run.Turn.Phase {
	case record.Checking:
		return d.check(ctx)
	case record.Draining:
		return d.drain(ctx)
	case record.Verifying:
		return d.verify(ctx)
	case record.Rebooting:
		return d.awaitBoot(ctx)
	case record.Returning:
	}
	if err := d.returnNode(ctx); err != nil {
		return err
	}
	d.nextTurn()
	if r := d.run; r.Options.Step && r.State == record.Running {
		return pause(r.Done[len(r.Done)-1] + " has had its turn, and the run waits for your own checks")
	}
	return nil
}

// nextTurn goes on to the next node, or ends the run.
func (d *driver) nextTurn() {
	r := d.run
	d.ordered, d.orderErr = false, nil
	d.progress = nil
	r.Turn = record.Turn{Node: r.Turn.Node, Phase: record.Returning}
	switch {
	case r.Kind == record.Drain:
		r.State = record.Done
	case r.Canceling:
		r.State = record.Canceled
		d.step("%s is canceled", r.Name())
	case len(r.Left) == 0:
		r.State, r.Done = record.Done, append(r.Done, r.Turn.Node)
		d.step("%s is done", r.Name())
	default:
		r.Done = append(r.Done, r.Turn.Node)
		r.Turn, r.Left = record.Turn{Node: r.Left[0], Phase: record.Checking}, r.Left[1:]
	}
}

func (d *driver) timeout() time.Duration { return time.Duration(d.run.Options.Timeout) * time.Second }

// step adds a line to the progress. It is logged when the record is saved.
func (d *driver) step(format string, args ...any) {
	d.run.AddStep(d.now(), fmt.Sprintf(format, args...))
	d.progressed = d.Clock.Now()
}

// save writes the record.
func (d *driver) save(ctx context.Context) error {
	if err := d.renew(ctx, d.run); err != nil {
		return err
	}
	d.logSteps(d.run, d.savedStep)
	d.saved, d.savedStep = d.Clock.Now(), d.run.LastStep()
	return nil
}

// commit is save with further tries, for when there is nothing to check again before the next action.
func (d *driver) commit(ctx context.Context, patience time.Duration) error {
	begun := d.Clock.Now()
	for {
		err := d.save(ctx)
		if err == nil || endsDriver(err) || d.Clock.Now().Sub(begun) >= patience {
			return err
		}
		if err := d.Clock.Sleep(ctx, quickPoll); err != nil {
			return err
		}
	}
}
