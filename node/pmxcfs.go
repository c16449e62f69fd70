package node

import (
	"context"
	"slices"

	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/pmxcfsio"
)

// Pmxcfs is the cluster file system of Proxmox VE as a [store.Store]. It converts the values of the library pmxcfsio,
// whose API is stable, into those of package store, which may change.
type Pmxcfs struct{ *pmxcfsio.FS }

var (
	_ store.Store     = Pmxcfs{}
	_ store.Publisher = Pmxcfs{}
)

// NodeLock implements [store.Locks].
func (p Pmxcfs) NodeLock(name string) store.Lock { return p.FS.NodeLock(name) }

// Under returns the same store: pmxcfs has no conditional writes.
func (p Pmxcfs) Under(string) store.Store { return p }

// Members implements [store.Membership].
func (p Pmxcfs) Members(ctx context.Context) (store.Members, error) {
	members, err := p.FS.Members(ctx)
	return store.Members{
		Node: members.Node, Version: members.Version, Cluster: (*store.Cluster)(members.Cluster),
		Nodes:    convertValues(members.Nodes, func(m pmxcfsio.Member) store.Member { return store.Member(m) }),
		ReadOnly: members.Cluster == nil && !members.Quorate(),
	}, err
}

// Versions implements [store.Membership].
func (p Pmxcfs) Versions(ctx context.Context) (store.Versions, error) {
	versions, err := p.FS.Versions(ctx)
	return store.Versions(versions), err
}

// Guests implements [store.Store].
func (p Pmxcfs) Guests(ctx context.Context) (store.Guests, error) {
	guests, err := p.FS.Guests(ctx)
	byID := convertValues(guests.ByID, func(g pmxcfsio.Guest) store.Guest {
		return store.Guest{Node: g.Node, Type: store.GuestType(g.Type), Version: g.Version}
	})
	return store.Guests{Version: guests.Version, ByID: byID}, err
}

// Usage implements [store.Store].
func (p Pmxcfs) Usage(ctx context.Context) (map[string]store.UsageRow, error) {
	rows, err := p.FS.Usage(ctx)
	return convertValues(rows, func(row pmxcfsio.UsageRow) store.UsageRow { return store.UsageRow(row) }), err
}

// convertValues returns nil for nil.
func convertValues[K comparable, From, To any](from map[K]From, convert func(From) To) map[K]To {
	if from == nil {
		return nil
	}
	to := make(map[K]To, len(from))
	for key, value := range from {
		to[key] = convert(value)
	}
	return to
}

// Watch implements [store.Store].
func (p Pmxcfs) Watch(ctx context.Context, cfg store.WatchConfig) store.Watcher {
	ctx, stop := context.WithCancel(ctx)
	w := &pmxcfsWatcher{
		watcher: p.FS.Watch(ctx, pmxcfsio.WatchConfig(cfg)),
		events:  make(chan []store.Event), stop: stop, ended: make(chan struct{}),
	}
	supervise.Go(supervise.Events, func() { w.forward(ctx) })
	return w
}

// pmxcfsWatcher passes on the events of a [pmxcfsio.Watcher].
type pmxcfsWatcher struct {
	watcher *pmxcfsio.Watcher
	events  chan []store.Event
	stop    context.CancelFunc
	ended   chan struct{}
}

func (w *pmxcfsWatcher) Events() <-chan []store.Event { return w.events }

func (w *pmxcfsWatcher) Close() {
	w.stop()
	w.watcher.Close()
	<-w.ended
}

// forward keeps receiving while the caller does not, so that one receive still gets all events since the last.
func (w *pmxcfsWatcher) forward(ctx context.Context) {
	defer close(w.ended)
	defer close(w.events)
	var pending []store.Event
	for {
		var out chan<- []store.Event
		if pending != nil {
			out = w.events
		}
		select {
		case <-ctx.Done():
			return
		case out <- pending:
			pending = nil
		case batch, open := <-w.watcher.Events():
			if !open {
				return
			}
			pending = mergeEvents(pending, batch)
		}
	}
}

// mergeEvents appends a batch. An event that occurs again moves to the end, so that the last one shows whether
// pmxcfs is lost or back.
func mergeEvents(pending []store.Event, batch []pmxcfsio.Event) []store.Event {
	for _, e := range batch {
		event := store.Event{Change: store.Change(e.Change), File: e.File}
		pending = slices.DeleteFunc(pending, func(old store.Event) bool { return old == event })
		pending = append(pending, event)
	}
	return pending
}
