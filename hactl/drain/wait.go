package drain

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

const (
	// quickPoll is the pause between checks that only read files, and slowPoll that between checks that run programs.
	quickPoll = 500 * time.Millisecond
	slowPoll  = 3 * time.Second
	// heartbeat is how often a waiting driver writes the record, to show that it lives.
	heartbeat = 30 * time.Second
	// maxReasons limits what the record says about a wait.
	maxReasons = 20
)

// errCanceled interrupts the phases before a reboot.
var errCanceled = errors.New("canceled")

// pending is what a check still waits for. The zero value means that it is done.
type pending struct {
	reasons []string
	// acceptable has the names of those reasons that can be overruled.
	acceptable []string
	// busy means that a task is running, such as a migration. That may take hours, so it counts as progress.
	busy bool
}

func (p *pending) add(format string, args ...any) {
	p.object(Objection{Text: fmt.Sprintf(format, args...)})
}

// object adds those objections that p does not have yet.
func (p *pending) object(objections ...Objection) {
	for _, o := range objections {
		if len(p.reasons) >= maxReasons || slices.Contains(p.reasons, o.Text) {
			continue
		}
		p.reasons = append(p.reasons, o.Text)
		if o.Name != "" && !slices.Contains(p.acceptable, o.Name) {
			p.acceptable = append(p.acceptable, o.Name)
		}
	}
}

func (p *pending) waits() bool { return len(p.reasons) > 0 }

func waitFor(reasons ...string) pending { return pending{reasons: reasons} }

// check looks at the cluster, and may act. An error is a reason to wait, unless it is a [haltError].
type check func(ctx context.Context, s *snapshot.Snapshot) (pending, error)

// await repeats a check until it is done and no task is running. It halts the run after the timeout without progress.
func (d *driver) await(ctx context.Context, pause time.Duration, c check) error {
	for {
		p, err := d.poll(ctx, c)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case endsDriver(err), errors.Is(err, errCanceled):
			return err
		case err != nil:
			p = waitFor(err.Error())
		case len(p.reasons) == 0:
			d.run.Waiting = nil
			return nil
		}
		if p.busy {
			d.progressed = d.Clock.Now()
		}
		reasons := p.reasons[:min(len(p.reasons), maxReasons)]
		if d.Clock.Now().Sub(d.progressed) >= d.timeout() {
			reasons = append(reasons, fmt.Sprintf("no progress for %d s", d.run.Options.Timeout))
			return haltError{reasons: reasons, acceptable: p.acceptable}
		}
		if err := d.publish(ctx, reasons); endsDriver(err) { // after any other error, the next try follows
			return err
		}
		if err := d.Clock.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// publish saves the record if it has news, or if the heartbeat is due.
func (d *driver) publish(ctx context.Context, reasons []string) error {
	hasNews := !slices.Equal(d.run.Waiting, reasons) || d.run.LastStep() != d.savedStep
	if !hasNews && d.Clock.Now().Sub(d.saved) < heartbeat {
		return nil
	}
	d.run.Waiting = reasons
	return d.save(ctx)
}

// poll runs a check once, unless something interrupts or pauses the whole run. An interruption waits for the running tasks,
// because none is ever aborted.
func (d *driver) poll(ctx context.Context, c check) (pending, error) {
	d.reap()
	s, err := d.Snapshot(ctx)
	if err != nil {
		return pending{}, err
	}
	if !s.Quorate {
		return waitFor(fmt.Sprintf("there is no quorum on node '%s'", d.Node)), nil
	}
	var p pending
	missing := d.missingNodes(s)
	switch interruption := d.interruption(ctx, s); {
	case interruption != nil && len(d.jobs) == 0:
		return p, interruption
	case interruption != nil:
	case missing != nil && d.isBeforeReboot():
		p.add("%s has gone offline", snapshot.SomeOf(missing))
	default:
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if p, err = c(ctx, s); err != nil {
			return p, err
		}
	}
	for _, j := range d.jobs {
		p.add("%s%s", describe(j.task), d.survey.migrationDetails(j.task.SID, j.task.Node))
	}
	p.busy = (p.busy || len(d.jobs) > 0) && missing == nil // a move from or to a lost node may hang for good
	return p, nil
}

// isBeforeReboot reports whether the turn is in a phase that leads to the node going down.
func (d *driver) isBeforeReboot() bool {
	return d.run.Turn.Phase != record.Rebooting && d.run.Turn.Phase != record.Returning
}

// missingNodes returns the nodes that have gone offline during the run. The current node is one of them unless it reboots.
func (d *driver) missingNodes(s *snapshot.Snapshot) (missing []string) {
	for _, node := range d.run.Online {
		reboots := node == d.run.Turn.Node && d.run.Turn.Phase == record.Rebooting
		if !s.Online[node] && !reboots {
			missing = append(missing, node)
		}
	}
	return missing
}

// interruption returns why the current phase must not go on, or nil. A node that reboots has to come back before the run
// can be canceled.
func (d *driver) interruption(ctx context.Context, s *snapshot.Snapshot) error {
	asked, err := d.requestsFor(ctx, d.run)
	if err != nil {
		return err
	}
	d.pausing = asked.halt
	if asked.cancel && !d.run.Canceling {
		d.run.Canceling = true
		d.step("%s is to end with the return of %s", d.run.Name(), d.run.Turn.Node)
	}
	switch {
	case d.run.Canceling && d.isBeforeReboot():
		return errCanceled
	case d.pausing && !d.hasTasks():
		return pause("the administrator has asked for that")
	case s.Manager.Cluster() != nil:
		return haltf("the cluster %s", s.ClusterText())
	case s.IsDisarmed():
		return haltf("HA is disarmed")
	}
	return nil
}

// isQueued reports whether the master has not taken a command yet.
func (d *driver) isQueued(ctx context.Context, command ha.Command) (bool, error) {
	lines, err := snapshot.NewFiles(d.Cluster, io.Discard).PendingCommands(ctx)
	return slices.Contains(lines, command.String()), err
}

// retryPause is how long the effect of a command is awaited before the command is repeated. A Perl master and a Perl LRM
// each take up to ten seconds.
const retryPause = 15 * time.Second

// repeater queues a command again if it has had no effect, for example because a new master has not known the node yet.
type repeater struct {
	command ha.Command
	tries   int
	queued  time.Time // when it was last seen in the queue
}

// isDue reports whether the command has not been sent yet, or has been taken long enough ago.
func (d *driver) isDue(ctx context.Context, r *repeater) (bool, error) {
	queued, err := d.isQueued(ctx, r.command)
	if queued {
		r.queued = d.Clock.Now()
	}
	return err == nil && d.Clock.Now().Sub(r.queued) >= retryPause, err
}

// send queues the command, once the record shows that this driver is still in charge.
func (d *driver) send(ctx context.Context, r *repeater) error {
	if err := d.save(ctx); err != nil {
		return err
	}
	if err := d.Queue(ctx, r.command); err != nil {
		return err
	}
	r.tries, r.queued = r.tries+1, d.Clock.Now()
	return nil
}

func (d *driver) sendIfDue(ctx context.Context, r *repeater) error {
	if due, err := d.isDue(ctx, r); !due {
		return err
	}
	return d.send(ctx, r)
}
