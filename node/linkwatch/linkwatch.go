// Package linkwatch follows the node's network devices through netlink. A [Watch] logs the carrier of the links on which
// the cluster's traffic depends: those with an address of corosync, and what is below them. A [Monitor] reports
// whether the bridges and interfaces that services use have a link.
package linkwatch

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
)

// netlinkOrder is the byte order of netlink messages.
var netlinkOrder = binary.NativeEndian

// Config says which links are watched.
type Config struct {
	// Off turns the watch off: the caller does not call Run.
	Off bool
	// Addresses returns the addresses of this node on the cluster's links. If there are
	// none, every network card is watched.
	Addresses func() []netip.Addr
	// NetNS is a file descriptor of the network namespace to watch; 0 means the
	// namespace of the process.
	NetNS int
	// Record takes an event for each change that is logged. Nil: none.
	Record history.Sink
}

// retryPause is how long the watch waits after an error.
const retryPause = 10 * time.Second

// Watch logs when a link loses its carrier, and when the link is back.
type Watch struct {
	config  Config
	log     func(ha.Entry)
	now     func() time.Time
	changed func()

	down atomic.Pointer[map[string]time.Time] // published, so that no round waits for the watch

	mu    sync.Mutex
	exact bool                 // links with the cluster's addresses were found once
	known map[string]linkState // by name
}

// linkState is the last logged state of a link.
type linkState struct {
	up    bool
	since time.Time // zero: since before the watch began
}

// New returns a watch that is not running yet. changed is called after each logged
// change.
func New(config Config, now func() time.Time, log func(ha.Entry), changed func()) *Watch {
	return &Watch{config: config, log: log, now: now, changed: changed, known: map[string]linkState{}}
}

// Run watches until the context ends.
func (w *Watch) Run(ctx context.Context) {
	subscription{netNS: w.config.NetNS, log: w.log, update: w.compare, failed: func() {}}.run(ctx)
}

// compare logs what has changed on the links of the cluster.
func (w *Watch) compare(table *linkTable) {
	var addresses []netip.Addr
	if w.config.Addresses != nil {
		addresses = w.config.Addresses()
	}
	w.mu.Lock()
	lines := w.update(table, addresses, w.now())
	w.mu.Unlock()
	for _, line := range lines {
		w.log(line)
	}
	if len(lines) > 0 {
		w.changed()
	}
}

// update stores the state of the links and returns what to log.
func (w *Watch) update(table *linkTable, addresses []netip.Addr, now time.Time) (lines []ha.Entry) {
	links, exact := table.cluster(addresses)
	if exact {
		w.exact = true
	} else if w.exact {
		links = nil // the addresses are gone: keep watching the devices that had them
	}
	watched := map[string]bool{}
	for _, l := range links {
		watched[l.Name] = true
		if _, known := w.known[l.Name]; !known {
			w.known[l.Name] = linkState{up: l.Up}
			if !l.Up && exact {
				w.record(l.Name, false)
				lines = append(lines, linkLine(ha.LevelWarning, "cluster network link '%s' has no carrier", l.Name))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.known)) {
		l, exists := table.byName(name)
		old := w.known[name]
		switch {
		case exists && exact && !watched[name]: // the address has moved to another device
			delete(w.known, name)
		case l.Up == old.up:
		case l.Up:
			w.known[name] = linkState{up: true, since: now}
			w.record(name, true)
			lines = append(lines, linkLine(ha.LevelNotice, "cluster network link '%s' is back%s", name, after(old.since, now)))
		default:
			w.known[name] = linkState{since: now}
			w.record(name, false)
			what := "lost its carrier"
			if !exists {
				what = "was removed"
			}
			lines = append(lines, linkLine(ha.LevelWarning, "cluster network link '%s' %s", name, what))
		}
	}
	w.down.Store(new(w.listDown()))
	return lines
}

func (w *Watch) record(name string, up bool) {
	w.config.Record.Record(history.Event{Kind: history.KindLink, Link: &history.Link{Name: name, Up: up}})
}

func linkLine(level ha.Level, format string, args ...any) ha.Entry {
	return ha.Entry{Level: level, Text: fmt.Sprintf(format, args...)}
}

func after(since, now time.Time) string {
	if since.IsZero() {
		return ""
	}
	return fmt.Sprintf(" after %d seconds", int(now.Sub(since)/time.Second))
}

// Down returns the links without a carrier, and since when. The time is zero for one
// that was down when the watch began.
func (w *Watch) Down() map[string]time.Time {
	down := w.down.Load()
	if down == nil || !supervise.IsCurrent(supervise.Links) {
		return map[string]time.Time{}
	}
	return maps.Clone(*down)
}

func (w *Watch) listDown() map[string]time.Time {
	down := map[string]time.Time{}
	for name, state := range w.known {
		if !state.up {
			down[name] = state.since
		}
	}
	return down
}
