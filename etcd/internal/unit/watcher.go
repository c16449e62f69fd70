package unit

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"pveha/internal/ha"
)

// Watcher reports which units are up or down. It learns of changes by the signals of systemd.
type Watcher struct {
	cfg     *Config
	bus     *bus
	work    chan struct{}
	changed chan struct{} // for the LRM
	reloads chan struct{} // signals the supervisor that unit files may have changed

	mu            sync.Mutex
	states        map[string]state // nil: not known
	servicesKnown bool             // the set of services is known
	stale         map[string]bool
	ended         map[ha.SID]bool
	restarts      map[ha.SID]int
}

// NewWatcher returns a watcher, which knows nothing until it runs.
func NewWatcher(cfg Config) *Watcher {
	one := func() chan struct{} { return make(chan struct{}, 1) }
	w := &Watcher{
		cfg: &cfg, work: one(), changed: one(), reloads: one(),
		states: map[string]state{}, stale: map[string]bool{}, ended: map[ha.SID]bool{}, restarts: map[ha.SID]int{},
	}
	w.bus = newBus(w.cfg, w.heard)
	return w
}

// Alive implements [pve.Guests]. known is false for a unit that is neither up nor down.
func (w *Watcher) Alive(sid ha.SID) (alive, known bool) {
	if sid.Type() != ha.UnitType {
		return false, false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.add(sid.Name())
	return w.states[sid.Name()].alive()
}

func (s state) alive() (alive, known bool) {
	return s != nil && s.up(), s != nil && (s.up() || !s.runs())
}

// Changed implements [pve.Guests]. It is also readable when a unit has come up.
func (w *Watcher) Changed() <-chan struct{} { return w.changed }

// Wake makes Changed readable.
func (w *Watcher) Wake() { poke(w.changed) }

// TakeEnded implements [pve.Guests].
func (w *Watcher) TakeEnded() []ha.SID {
	w.mu.Lock()
	defer w.mu.Unlock()
	ended := slices.Sorted(maps.Keys(w.ended))
	clear(w.ended)
	return ended
}

// life identifies the current activation of a unit. It returns "" if the unit is not up.
func (w *Watcher) life(sid ha.SID) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.states[sid.Name()]; s != nil && s.up() {
		return s.life()
	}
	return ""
}

// restarted returns how often systemd has restarted units or their parts since its last call.
func (w *Watcher) restarted() (counts map[ha.SID]int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	counts, w.restarts = w.restarts, map[ha.SID]int{}
	return counts
}

// add starts watching a unit. The caller must hold the mutex.
func (w *Watcher) add(name string) {
	if _, watched := w.states[name]; !watched {
		w.states[name], w.stale[name] = nil, true
		poke(w.work)
	}
}

// watch sets which units are services.
func (w *Watcher) watch(names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.servicesKnown = true
	if slices.Equal(names, slices.Sorted(maps.Keys(w.states))) {
		return
	}
	maps.DeleteFunc(w.states, func(name string, _ state) bool { return !slices.Contains(names, name) })
	for _, name := range names {
		w.add(name)
		w.stale[name] = true // it may have other parts now
	}
	poke(w.work)
}

func (w *Watcher) watches(name string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, watched := w.states[name]
	return watched
}

// Processes implements [pve.Guests]. It returns the units of which any part may be running. It
// fails unless the set of services and the state of each one are known.
func (w *Watcher) Processes() (sids []ha.SID, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.servicesKnown {
		return nil, errSilent
	}
	for _, name := range slices.Sorted(maps.Keys(w.states)) {
		if w.states[name] == nil {
			return nil, errSilent
		}
		if w.states[name].runs() {
			sids = append(sids, sidOf(name))
		}
	}
	return sids, nil
}

func (w *Watcher) heard(changed string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := changed == anyUnit || changed == hungUp
	for name, s := range w.states {
		if all || s == nil || s.has(changed) {
			w.stale[name] = true
		}
		if changed == hungUp {
			w.states[name] = nil
		}
	}
	if all {
		poke(w.reloads)
	}
	poke(w.work)
}

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	defer w.bus.close()
	complained := false
	for ctx.Err() == nil {
		unsettled, err := w.refresh(ctx)
		if err != nil && !complained && ctx.Err() == nil {
			w.cfg.Log(ha.Entry{Level: ha.LevelWarning, Text: err.Error()})
		}
		complained = err != nil
		var again <-chan time.Time
		if unsettled {
			again = time.After(w.cfg.seconds(1))
		}
		select {
		case <-w.work:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// refresh queries the units that are marked stale. A unit that is neither up nor down stays stale
// and is polled, because no signal reports the exit of its last process.
func (w *Watcher) refresh(ctx context.Context) (unsettled bool, failure error) {
	w.mu.Lock()
	names := slices.Sorted(maps.Keys(w.stale))
	clear(w.stale)
	w.mu.Unlock()
	silent := false
	for _, name := range names {
		var s state
		if !silent {
			var err error
			if s, err = w.bus.state(ctx, name, w.watches); err != nil {
				failure, silent = err, errorName(err) == ""
			}
		}
		unsettled = !w.set(name, s) || unsettled
	}
	return unsettled, failure
}

// set records the state of a unit, and reports whether the unit is settled, that is, either up or
// down.
func (w *Watcher) set(name string, s state) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	old, watched := w.states[name]
	if !watched {
		return true
	}
	w.states[name] = s
	for i := range min(len(old), len(s)) {
		if s[i].id == old[i].id && s[i].restarts > old[i].restarts {
			w.restarts[sidOf(name)] += int(s[i].restarts - old[i].restarts)
		}
	}
	was, knew := old.alive()
	alive, known := s.alive()
	if known && !alive && old.runs() {
		w.ended[sidOf(name)] = true
	}
	if known && (!knew || was != alive) || s.runs() && !old.runs() {
		poke(w.changed)
	}
	if !known {
		w.stale[name] = true
	}
	return known
}
