package drain

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// haltError ends a run until an administrator continues it.
type haltError struct {
	reasons    []string
	acceptable []string
	paused     bool // the administrator has asked for it
}

func (e haltError) Error() string { return strings.Join(e.reasons, "; ") }

func haltf(format string, args ...any) error {
	return haltError{reasons: []string{fmt.Sprintf(format, args...)}}
}

func haltFor(objections []Objection) error {
	var p pending
	p.object(objections...)
	return haltError{reasons: p.reasons, acceptable: p.acceptable}
}

func pause(reason string) error { return haltError{reasons: []string{reason}, paused: true} }

// endsDriver reports whether an error is one after which the driver must not try again.
func endsDriver(err error) bool {
	_, halts := errors.AsType[haltError](err)
	return halts || errors.Is(err, ErrSuperseded)
}

// end deals with the error that has ended the run.
func (d *driver) end(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil || errors.Is(err, ErrSuperseded) {
		return nil //nolint:nilerr // in the last two cases, DriverEnded or the other driver takes care of the run
	}
	cause, is := errors.AsType[haltError](err)
	if !is {
		cause = haltError{reasons: []string{err.Error()}}
	}
	return d.halt(ctx, cause, haltPatience)
}

// haltPatience is how long a driver tries to store that it has halted, for example while it has no quorum.
const haltPatience = 2 * time.Minute

// halt stores why the run has halted, and then sends the one notification about it, unless the administrator has asked for
// the halt. If the record cannot be written, the other nodes see that the driver is gone.
func (d *driver) halt(ctx context.Context, cause haltError, patience time.Duration) error {
	s := snapshot.Read(ctx, d.Cluster, d.Node, d.Clock.Now)
	all := pending{reasons: cause.reasons, acceptable: cause.acceptable}
	failures := d.failures()
	all.object(failures...)
	down := d.guestsDown(s)
	if down != nil {
		all.reasons = append(all.reasons, "not running now: "+ha.Some(d.survey.withNames(down), maxReasons))
	}
	d.run.State, d.run.Waiting = record.Halted, all.reasons
	d.run.Halt = record.Halt{Paused: cause.paused && failures == nil, Acceptable: all.acceptable, Down: down}
	report := snapshot.NewDrainReport(d.run)
	d.step("%s", report.Text)
	switch err := d.commit(ctx, patience); {
	case errors.Is(err, ErrSuperseded):
		return nil
	case err != nil:
		return fmt.Errorf("%s: %w", report.Text, err)
	case d.run.Halt.Paused:
		return nil
	}
	return d.Notify(ctx, Notice{
		Subject: fmt.Sprintf("HA: %s is halted", d.run.Name()),
		Text:    fmt.Sprintf("%s.\n\n%s.", capitalized(report.Text), report.Remedy),
		Master:  s.Manager.MasterNode,
	})
}

func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// guestsDown returns the guests that ran before the run and do not now, by the latest answer of their node. Without an
// answer, it goes by the record.
func (d *driver) guestsDown(s *snapshot.Snapshot) (down []ha.SID) {
	for _, sid := range d.guestsToRun() {
		home := s.Home(sid)
		now, listed := d.survey.host(home).Guests[sid]
		entry := d.run.Turn.Guest(sid)
		switch {
		case home == "":
		case listed && !now.Running, s.Quorate && !s.Online[home], !listed && entry != nil && entry.Stopped:
			down = append(down, sid)
		}
	}
	return down
}
