package drain

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/store"
)

// ErrSuperseded means that a command has changed the record since the caller read or wrote it.
var ErrSuperseded = errors.New("another command has taken over the run")

// Record returns the record of the run that is under way, or nil.
func (e *Env) Record(ctx context.Context) (*record.Record, error) {
	return e.read(ctx, store.DrainFile)
}

// LastRecord returns the record of the run that has ended last, or nil.
func (e *Env) LastRecord(ctx context.Context) (*record.Record, error) {
	return e.read(ctx, store.LastDrainFile)
}

func (e *Env) read(ctx context.Context, name string) (*record.Record, error) {
	data, err := e.Files.Read(ctx, name)
	switch {
	case isAbsent(err):
		return nil, nil //nolint:nilnil // there is usually no run
	case err != nil:
		return nil, fmt.Errorf("cannot read %s: %w", snapshot.Path(name), err)
	}
	return record.Parse(snapshot.Path(name), data)
}

const (
	lockPause = 200 * time.Millisecond
	lockTries = 25
)

// replace stores a record if the stored one is still of the same run and term as old, which is nil for a new run. A run
// that is over is moved out of the way.
//
// Taking the lock is a write, after which this node has all earlier changes. So a node that has been cut off cannot bring
// back a run that was canceled meanwhile. The lock belongs to the node, so one that a killed process has left behind does
// not delay the next process there.
func (e *Env) replace(ctx context.Context, old, next *record.Record) error {
	return e.replaceIf(ctx, next, func(stored *record.Record) error {
		if !sameTerm(stored, old) {
			return ErrSuperseded
		}
		return nil
	})
}

// renew is replace for a driver. Once readers may have shown the run as halted, the driver can store nothing but a halt.
func (e *Env) renew(ctx context.Context, run *record.Record) error {
	var previous *record.Record
	err := e.replaceIf(ctx, run, func(stored *record.Record) error {
		previous = stored
		switch {
		case !sameTerm(stored, run):
			return ErrSuperseded
		case run.State == record.Halted:
			return nil
		case stored.State == record.Halted:
			return ErrSuperseded
		}
		return e.lapse(stored)
	})
	if err != nil || !run.HasDriver() {
		return err
	}
	return e.lapse(previous) // the write itself may have hung
}

// lapse returns an [Objection] if the driver on this node has been silent for too long since it wrote a record.
func (e *Env) lapse(written *record.Record) error {
	if why := written.Lapse(e.now().Sub(written.Driver.Seen)); why != "" {
		return objectf(failed, "%s", why)
	}
	return nil
}

// replaceIf stores a record, unless admit fails for the stored one.
func (e *Env) replaceIf(ctx context.Context, next *record.Record, admit func(stored *record.Record) error) error {
	lock := e.Files.NodeLock(store.DrainLock)
	err := lock.Take(ctx)
	for try := 1; try < lockTries && errors.Is(err, store.ErrHeld); try++ {
		if err = e.Clock.Sleep(ctx, lockPause); err == nil {
			err = lock.Take(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot lock %s: %w", snapshot.Path(store.DrainFile), err)
	}
	defer lock.Release(context.WithoutCancel(ctx)) //nolint:errcheck // it expires, and this node can take it again at once
	stored, err := e.Record(ctx)
	if err != nil {
		return err
	}
	if err := admit(stored); err != nil {
		return err
	}
	next.Version, next.Driver.Seen = next.Options.Version(), e.now()
	if err := e.write(ctx, next); err != nil {
		return fmt.Errorf("cannot write %s: %w", snapshot.Path(store.DrainFile), err)
	}
	return nil
}

func (e *Env) write(ctx context.Context, r *record.Record) error {
	if !r.IsOver() {
		return e.Files.Write(ctx, store.DrainFile, r.Encode())
	}
	if err := e.Files.Write(ctx, store.LastDrainFile, r.Encode()); err != nil {
		return err
	}
	if err := e.withdrawRequest(ctx); err != nil {
		return err
	}
	return e.Files.Remove(ctx, store.DrainFile)
}

func sameTerm(a, b *record.Record) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.ID == b.ID && a.Driver.Term == b.Driver.Term
}

// AskToCancel tells the driver of a run to end it. The request has its own file, because only the driver writes the record
// while it lives.
func (e *Env) AskToCancel(ctx context.Context, r *record.Record) error {
	return e.Files.Write(ctx, store.DrainCancelFile, []byte(r.ID+"\n"))
}

// haltSuffix follows the ID of the run in a request for a halt.
const haltSuffix = " halt"

// AskToHalt tells the driver of a run to halt before its next step.
func (e *Env) AskToHalt(ctx context.Context, r *record.Record) error {
	return e.Files.Write(ctx, store.DrainCancelFile, []byte(r.ID+haltSuffix+"\n"))
}

// Requests is what the administrator has asked a driver for.
type Requests struct{ Cancel, Halt bool }

func (e *Env) requestsFor(ctx context.Context, r *record.Record) (Requests, error) {
	data, err := e.Files.Read(ctx, store.DrainCancelFile)
	if err != nil && !isAbsent(err) {
		return Requests{}, fmt.Errorf("cannot read %s: %w", snapshot.Path(store.DrainCancelFile), err)
	}
	text := strings.TrimSpace(string(data))
	return Requests{Cancel: text == r.ID, Halt: text == r.ID+haltSuffix}, nil
}

func (e *Env) withdrawRequest(ctx context.Context) error {
	if err := e.Files.Remove(ctx, store.DrainCancelFile); !isAbsent(err) {
		return err
	}
	return nil
}
