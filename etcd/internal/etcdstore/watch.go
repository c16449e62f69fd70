package etcdstore

import (
	"context"
	"maps"
	"path"
	"slices"

	"pveha/internal/store"
	"pveha/internal/supervise"
)

// watchedState is a snapshot of the store. A watcher derives events by comparing two of them.
type watchedState struct {
	loaded, quorate bool
	members, guests int64
	files           map[string]int64 // revisions by name
	locks           map[string]bool  // those that are held, by their path
}

// watchedFiles returns the revisions of all files that are not those of services.
func (r *replica) watchedFiles() map[string]int64 {
	files := map[string]int64{}
	for name, e := range r.below(fileKeys) {
		if _, _, ofService := serviceOf(name); !ofService {
			files[name] = e.revision
		}
	}
	return files
}

// watchedState returns the state, and a channel that is closed when it may have changed.
func (s *shared) watchedState() (watchedState, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.replica
	p := watchedState{
		loaded: r.keys != nil, quorate: !s.stalled && isOnline(r.keys[onlineKey], s.cfg.Node),
		members: r.keys[onlineKey].revision, guests: r.keys[guestsKey].revision, files: r.watchedFiles(), locks: map[string]bool{},
	}
	for name := range r.below(holderKeys) {
		p.locks[store.LockPath(name)] = true
	}
	return p, s.news.next()
}

// since returns the events that lead from an earlier state to this one.
func (p watchedState) since(old watchedState, cfg store.WatchConfig) (events []store.Event) {
	add := func(change store.Change, file string, happened bool) {
		if happened {
			events = append(events, store.Event{Change: change, File: file})
		}
	}
	add(store.MountBack, "", p.loaded != old.loaded)
	add(store.QuorumChanged, "", p.quorate != old.quorate)
	add(store.MembersChanged, "", p.members != old.members || p.quorate != old.quorate)
	add(store.GuestsChanged, "", p.guests != old.guests)
	names := maps.Clone(p.files)
	maps.Copy(names, old.files)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		add(store.FileChanged, name, p.files[name] != old.files[name] && wanted(name, cfg))
	}
	for lock := range old.locks {
		add(store.FileChanged, lock, !p.locks[lock] && cfg.Awaits != nil && cfg.Awaits() == lock)
	}
	return events
}

// wanted reports whether changes of a file are delivered. Only the LRM status files of unwatched
// nodes are filtered out.
func wanted(name string, cfg store.WatchConfig) bool {
	node := path.Base(path.Dir(name))
	return name != store.LRMStatusFile(node) || cfg.Nodes != nil && slices.Contains(cfg.Nodes(), node)
}

type watcher struct {
	events chan []store.Event
	stop   context.CancelFunc
	ended  chan struct{}
}

// Watch implements [store.Store]. It does not poll.
func (s *Store) Watch(ctx context.Context, cfg store.WatchConfig) store.Watcher {
	ctx, stop := context.WithCancel(ctx)
	w := &watcher{events: make(chan []store.Event), stop: stop, ended: make(chan struct{})}
	last, news := s.watchedState()
	supervise.Go(supervise.Events, func() {
		defer close(w.ended)
		defer close(w.events)
		for {
			select {
			case <-news:
			case <-ctx.Done():
				return
			}
			old := last
			last, news = s.watchedState()
			if events := last.since(old, cfg); len(events) > 0 {
				select {
				case w.events <- events:
				case <-ctx.Done():
					return
				}
			}
		}
	})
	return w
}

func (w *watcher) Events() <-chan []store.Event { return w.events }

func (w *watcher) Close() {
	w.stop()
	<-w.ended
}
