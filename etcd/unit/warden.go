package unit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/pmxcfsio"
)

// Times of the warden, in seconds.
const (
	// straySeconds is how long a unit on the wrong node may take to stop before it is killed.
	straySeconds = 10
	// retrySeconds is the pause after a failure, and between two looks at a stray unit that is left alone.
	retrySeconds = 2
	// reviewSeconds is the time between two reviews while a unit is refused. No signal tells that a missing
	// file has come, or that another unit has ended.
	reviewSeconds = 10
)

// Warden looks after the units of all services on this node, whatever the LRM does and whoever owns them.
// It stops those that run here and belong to another node, tells which could not be started here, and
// keeps systemd from stopping them ahead of the LRM.
type Warden struct {
	*Config
	watcher *Watcher
	stops   sync.WaitGroup

	// These belong to the goroutine of Run.
	owners    map[string]string // of the services, by unit; perhaps old
	refusals  map[string]string // as they were logged
	ordered   string            // the drop-in that systemd has loaded
	complaint string

	mu       sync.Mutex
	stopping map[string]bool
}

// NewWarden returns the warden for the units of a watcher.
func NewWarden(w *Watcher) *Warden {
	return &Warden{Config: w.cfg, watcher: w, stopping: map[string]bool{}}
}

// Run works until ctx ends.
func (w *Warden) Run(ctx context.Context) {
	defer w.stops.Wait()
	changes := w.Files.Watch(ctx, pmxcfsio.WatchConfig{})
	defer changes.Close()
	var again <-chan time.Time
	for read, review := true, true; ctx.Err() == nil; {
		if read || review {
			again = w.tend(ctx, review)
		}
		w.chase(ctx)
		read, review = false, false
		select {
		case events := <-changes.Events():
			read = slices.ContainsFunc(events, func(e pmxcfsio.Event) bool {
				return e.Change != pmxcfsio.FileChanged || e.File == pmxcfsio.ResourcesFile
			})
		case <-w.watcher.news:
		case <-w.watcher.reloads:
			review = true
		case <-again:
			review = true
		case <-ctx.Done():
		}
	}
}

// tend reads the services, and reviews their units if they are others now or if that is due. It returns when
// it wants to be called again.
func (w *Warden) tend(ctx context.Context, due bool) <-chan time.Time {
	owners, err := w.services(ctx)
	if err != nil {
		return time.After(w.seconds(retrySeconds)) // the LRM says that the store fails
	}
	names := slices.Sorted(maps.Keys(owners))
	due = due || w.complaint != "" || !slices.Equal(names, slices.Sorted(maps.Keys(w.owners)))
	w.owners = owners
	w.watcher.watch(names)
	w.chase(ctx)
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

// services returns the owners of the units that are in resources.cfg and not ignored.
func (w *Warden) services(ctx context.Context) (map[string]string, error) {
	raw, err := w.Files.Read(ctx, pmxcfsio.ResourcesFile)
	if err != nil && !errors.Is(err, pmxcfsio.ErrAbsent) {
		return nil, err
	}
	guests, err := w.Files.Guests(ctx)
	if err != nil {
		return nil, err
	}
	file, _ := hacfg.ParseResources(pmxcfsio.ResourcesFile, raw) // the LRM logs the problems
	owners := map[string]string{}
	for name, place := range guests.Units {
		if r, configured := file.ByID[sidOf(name)]; configured && r.Service().State != ha.RequestIgnored && CheckName(name) == nil {
			owners[name] = place.Node
		}
	}
	return owners, nil
}

// chase begins to stop each unit that seems to run on the wrong node.
func (w *Warden) chase(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, owner := range w.owners {
		if owner == w.Node || w.stopping[name] || !w.watcher.runs(name) {
			continue
		}
		w.stopping[name] = true
		w.stops.Go(func() {
			w.expel(ctx, name)
			w.mu.Lock()
			defer w.mu.Unlock()
			delete(w.stopping, name)
			poke(w.watcher.news) // it may have been started again
		})
	}
}

// expel returns when the unit is down, or is no stray one.
func (w *Warden) expel(ctx context.Context, name string) {
	d := newDriver(w.Config, w.watcher.watches)
	defer d.bus.close()
	said := map[string]bool{}
	say := func(text string) {
		if !said[text] && ctx.Err() == nil {
			said[text] = true
			w.logf(ha.LevelErr, name, "%s", text)
			w.Record.Remark(sidOf(name), history.Remark{Subject: history.SubjectPlacement, Text: text})
		}
	}
	for !w.tryExpel(ctx, d, name, say) && w.watcher.runs(name) {
		select {
		case <-time.After(w.seconds(retrySeconds)):
		case <-ctx.Done():
			return
		}
	}
	// What the watcher knows may be older than the stop.
	w.watcher.heard(name)
	d.pause(ctx)
}

func (w *Warden) tryExpel(ctx context.Context, d *driver, name string, say func(string)) (done bool) {
	if w.disarmed(ctx) {
		return false // without the write that a proof costs
	}
	// While this is held, the unit may be given to this node, but is not started here. If /run is full, it
	// is not started either.
	if release, err := d.exclude(ctx, name); err == nil {
		defer release()
	}
	owner, err := w.provenOwner(ctx, name)
	switch {
	case err != nil || w.disarmed(ctx):
		return false
	case owner == "" || owner == w.Node:
		return true
	}
	// A move ends the unit before it changes the owner, so this look must be the later one.
	if s, err := d.state(ctx, name); err != nil || !s.runs() {
		return err == nil
	}
	say(fmt.Sprintf("%s runs on node '%s' but belongs to node '%s': stopping it here", sidOf(name), w.Node, owner))
	if err := d.stop(ctx, name, straySeconds); err != nil {
		say(fmt.Sprintf("%s may still run on node '%s' - %v", sidOf(name), w.Node, err))
		return false
	}
	return true
}

// provenOwner returns the owner of a service as a majority has it, or "" if the unit is no service. Another
// node is only returned with that proof.
func (w *Warden) provenOwner(ctx context.Context, name string) (string, error) {
	owners, err := w.services(ctx)
	owner := owners[name]
	if err != nil || owner == "" || owner == w.Node {
		return owner, err
	}
	file := pmxcfsio.UnitFile(owner, name)
	if err := w.Files.Rename(ctx, file, file); err != nil {
		return "", err
	}
	// After a change this node has every earlier one, of resources.cfg too.
	owners, err = w.services(ctx)
	return owners[name], err
}

// disarmed reports whether people may start units where they like. A damaged status does not say so.
func (w *Warden) disarmed(ctx context.Context) bool {
	raw, err := w.Files.Read(ctx, pmxcfsio.ManagerStatusFile)
	if err != nil {
		return !errors.Is(err, pmxcfsio.ErrAbsent)
	}
	status, err := ha.ParseManagerStatus(pmxcfsio.ManagerStatusFile, raw)
	return err == nil && status.Disarm != nil && status.Disarm.Mode == ha.DisarmIgnore
}
