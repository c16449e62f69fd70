package unit

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"pveha/etcd/internal/owner"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/lrm/pve"
)

// Times of the supervisor, in seconds.
const (
	// straySeconds is how long a unit on the wrong node may take to stop before it is killed.
	straySeconds = 10
	// retrySeconds is the pause after a failure.
	retrySeconds = 2
	// reviewSeconds is the interval between reviews while a unit is refused. Polling is needed
	// because no signal reports that a missing unit file was installed or that another unit has
	// stopped.
	reviewSeconds = 10
)

// Supervisor supervises the units of all services on this node, regardless of their owner. It publishes which
// units could not be started here, and keeps systemd from stopping them before the LRM. It also stops a
// duplicate instance when the LRM requests that.
type Supervisor struct {
	*Config
	*Watcher
	kills chan string

	// These belong to the goroutine of Run.
	owners    map[string]string // the owning node by unit name; may be stale
	refusals  map[string]string // the refusals that were last logged
	ordered   string            // the drop-in that systemd has loaded
	complaint string

	stopping sync.Map // the units that are being stopped
}

var _ pve.Guests = (*Supervisor)(nil)

// NewSupervisor returns the supervisor for the units of a watcher.
func NewSupervisor(w *Watcher) *Supervisor {
	return &Supervisor{Config: w.cfg, Watcher: w, kills: make(chan string, 64)}
}

// RunState implements [pve.Guests].
func (w *Supervisor) RunState(sid ha.SID) string {
	if sids, _ := w.Processes(); slices.Contains(sids, sid) { // after an error nothing is known
		return ha.RunStateRunning
	}
	return ""
}

// Kill implements [pve.Guests]. The LRM calls it again for as long as the unit runs.
func (w *Supervisor) Kill(sid ha.SID) error {
	select {
	case w.kills <- sid.Name():
	default:
	}
	return nil
}

// expel stops a unit, unless it has been given to this node meanwhile.
func (w *Supervisor) expel(ctx context.Context, name string) {
	d := newDriver(w.Config, w.watches)
	defer d.bus.close()
	if err := w.local().Expel(ctx, sidOf(name), func() error { return d.stop(ctx, name, straySeconds) }); err != nil && ctx.Err() == nil {
		w.logf(ha.LevelErr, name, "%s may still run on node '%s' - %v", sidOf(name), w.Node, err)
	}
}

// Run works until ctx ends.
func (w *Supervisor) Run(ctx context.Context) {
	var stops supervise.Group
	defer stops.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // so that the wait does not hold up a panic
	changes := w.Files.Watch(ctx, store.WatchConfig{})
	defer changes.Close()
	var again <-chan time.Time
	for read, review := true, true; ctx.Err() == nil; {
		if read || review {
			again = w.reviewIfDue(ctx, review)
		}
		read, review = false, false
		select {
		case events := <-changes.Events():
			read = owner.Changed(events)
		case name := <-w.kills:
			if _, busy := w.stopping.LoadOrStore(name, true); !busy {
				stops.Go(supervise.Guests, func() {
					defer w.stopping.Delete(name)
					w.expel(ctx, name)
				})
			}
		case <-w.reloads:
			review = true
		case <-again:
			review = true
		case <-ctx.Done():
		}
	}
}

// reviewIfDue reads the services, and reviews their units if the set has changed or a review is due. It
// returns the timer for the next call, or nil if none is needed.
func (w *Supervisor) reviewIfDue(ctx context.Context, due bool) <-chan time.Time {
	owners, err := w.local().Services(ctx, ha.UnitType)
	if err != nil {
		return time.After(w.seconds(retrySeconds)) // the LRM logs store failures
	}
	maps.DeleteFunc(owners, func(name, _ string) bool { return CheckName(name) != nil })
	names := slices.Sorted(maps.Keys(owners))
	due = due || w.complaint != "" || !slices.Equal(names, slices.Sorted(maps.Keys(w.owners)))
	w.owners = owners
	w.watch(names)
	if due {
		complaint := ""
		if err := w.review(ctx, names); err != nil && ctx.Err() == nil {
			complaint = err.Error()
		}
		if complaint != "" && w.complaint == "" {
			w.Log(ha.Entry{Level: ha.LevelWarning, Text: "cannot prepare the units of this node - " + complaint})
		}
		w.complaint = complaint
	}
	switch {
	case w.complaint != "":
		return time.After(w.seconds(retrySeconds))
	case len(w.refusals) > 0:
		return time.After(w.seconds(reviewSeconds))
	}
	return nil
}
