package node

import (
	"context"
	"regexp"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
)

// Source is a source of events other than the cluster file system.
type Source struct {
	Changed <-chan struct{}
	Reset   func() // called before the daemon is woken; nil: nothing to do
}

// Watch watches the cluster file system, the network links and the sources until the
// context ends. It wakes the daemon for every file system event for which matters
// returns true, and for every change of a source. It stops all its goroutines before it
// returns.
func (n *Node) Watch(ctx context.Context, cfg store.WatchConfig, sources []Source, matters func(store.Event) bool) {
	ctx, cancel := context.WithCancel(ctx)
	stop := supervise.OnDone(n.ctx, supervise.Events, cancel)
	defer stop()
	defer cancel()
	var loops supervise.Group
	for _, s := range sources {
		loops.Go(supervise.Events, func() {
			for {
				select {
				case <-s.Changed:
					if s.Reset != nil {
						s.Reset()
					}
					n.waker.Wake()
				case <-ctx.Done():
					return
				}
			}
		})
	}
	if !n.cfg.Links.Off {
		loops.Go(supervise.Links, func() { n.links.Run(ctx) })
	}
	observe := func([]store.Event, bool) {}
	if o := n.observer(); o != nil {
		changes := newBacklog()
		observe = changes.add
		cfg.Late = o.late
		loops.Go(supervise.Changes, func() { changes.deliver(ctx, o) })
	}
	n.watchFiles(ctx, cfg, matters, observe)
	loops.Wait()
}

// watchFiles wakes the daemon for every batch of changes that contains one that
// matters.
func (n *Node) watchFiles(ctx context.Context, cfg store.WatchConfig, matters func(store.Event) bool, observe func(batch []store.Event, woken bool)) {
	watcher := n.Files.Watch(ctx, cfg)
	defer watcher.Close()
	observe([]store.Event{{Change: store.MountBack}}, true)
	for batch := range watcher.Events() {
		wake := false
		for _, e := range batch {
			// Every event goes to matters, which remembers the last state.
			wake = matters(e) || wake
			n.record(e)
		}
		if wake {
			n.waker.Wake()
		}
		observe(batch, wake)
	}
}

// record stores what may explain a reset of this node.
func (n *Node) record(e store.Event) {
	switch e.Change {
	case store.MountLost:
		n.resets.RecordFiles(false)
	case store.MountBack:
		n.resets.RecordFiles(true)
	case store.QuorumChanged:
		n.members.forget()
		n.Quorate()
	case store.MembersChanged, store.GuestsChanged, store.FileChanged:
	}
}

// StatusFilter detects whether a status file has changed in content or was only written
// again. Only one goroutine may use it.
type StatusFilter struct {
	read func(name string) ([]byte, error)
	last map[string]string // by file: the text without figures
}

// StatusFilter returns a filter that has not seen any file yet.
func (n *Node) StatusFilter() *StatusFilter { return &StatusFilter{read: n.Read} }

// figures match the timestamp of a status and the imbalance of the nodes, as both stacks
// write them. They match nothing else in the file, because quotes inside a text are
// escaped. Each pattern begins with plain text, which makes the search ten times as fast.
var figures = []struct {
	pattern *regexp.Regexp
	without []byte
}{
	{regexp.MustCompile(`"timestamp":"?[0-9]+"?`), []byte(`"timestamp":0`)},
	{regexp.MustCompile(`"imbalance":"?[0-9.e-]+"?`), []byte(`"imbalance":0`)},
}

// Update reads a status and reports whether it has changed since the last call for the same file, apart from those
// figures. A file that cannot be read counts as changed.
//
// The Perl stack writes the keys in a different sequence every time. Ignoring that requires parsing, which is slow
// for a large status, so cheaper comparisons come first.
func (f *StatusFilter) Update(name string) bool {
	raw, err := f.read(name)
	if err != nil {
		return true
	}
	for _, figure := range figures {
		raw = figure.pattern.ReplaceAllLiteral(raw, figure.without)
	}
	text := string(raw)
	last, known := f.last[name]
	if f.last == nil {
		f.last = map[string]string{}
	}
	f.last[name] = text
	switch {
	case !known:
		return true
	case text == last:
		return false
	default:
		return !sameBytes(text, last) || canonical(name, text) != canonical(name, last)
	}
}

// sameBytes reports whether two texts consist of the same bytes in any order.
func sameBytes(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	var more [256]int
	for i := range len(a) {
		more[a[i]]++
		more[b[i]]--
	}
	return more == [256]int{}
}

// canonical returns a status as pve-ha-go would write it, or unchanged if it cannot be parsed.
func canonical(name, text string) string {
	if name == store.ManagerStatusFile {
		if s, err := ha.ParseManagerStatus(name, []byte(text)); err == nil {
			return string(s.Encode())
		}
	} else if s, err := ha.ParseLRMStatus(name, []byte(text)); err == nil {
		return string(s.Encode())
	}
	return text
}
