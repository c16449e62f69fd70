package pmxcfsio

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/fsnotify/fsnotify"
)

// hint is a reason to poll early.
type hint uint8

const (
	noHint      hint = 0
	localHint   hint = 1 << 0 // this node changed a file that is watched
	journalHint hint = 1 << 1 // some node changed some file
)

// hintDelay is the time from a hint to the poll, as more changes follow at once: a file is
// replaced in three steps.
const hintDelay = 10 * time.Millisecond

// pmxcfs writes its journal for every refresh of a lock on any node, and to read the status
// of every node takes long in a large cluster. So writes of the journal cause only
// pollBurst polls at once, and then one per gap. A gap is pollShare times as long as a poll
// took.
const (
	pollBurst  = 4
	journalGap = 100 * time.Millisecond
	pollShare  = 200
	maxGap     = time.Second
)

// gapAfter returns the gap after a poll that took this long. A watcher that only waits for
// a lock needs no more than one poll per maxGap.
func gapAfter(took time.Duration, awaits bool) time.Duration {
	if awaits {
		return maxGap
	}
	return min(max(journalGap, pollShare*took), maxGap)
}

// hints receives inotify events for changes through this node's mount and for writes to the
// journal of pmxcfs. A watcher also works without them, only slower.
type hints struct {
	fs      *FS
	notify  *fsnotify.Watcher // nil if the kernel gave us none
	watched map[string]hint   // full names of files
	journal bool              // the journal is watched and reliable
	paused  bool              // the journal is not watched until the next poll
	missed  int               // changes in a row without a write to the journal
	renewed time.Time
	missing bool // not every directory could be watched
}

// maxMissed is how many changes in a row the journal may miss, as its event may come after
// the poll that found the change.
const maxMissed = 1

// renewPause is the time between tries to watch directories that could not be watched.
const renewPause = 5 * time.Second

func newHints(f *FS) *hints {
	h := &hints{fs: f, watched: map[string]hint{}}
	for _, name := range append([]string{haDir, localName + "/" + lrmStatus}, countedFiles...) {
		h.watched[filepath.Join(f.cfg.Root, name)] = localHint
	}
	if f.cfg.Journal != "" {
		h.watched[f.cfg.Journal] = journalHint
	}
	return h
}

func (h *hints) events() <-chan fsnotify.Event {
	if h.notify == nil {
		return nil
	}
	return h.notify.Events
}

func (h *hints) close() {
	if h.notify != nil {
		_ = h.notify.Close() // it was only read
	}
}

// renew watches all directories again, as the kernel drops the watches when pmxcfs is
// unmounted.
func (h *hints) renew(ctx context.Context) {
	h.close()
	h.renewed, h.missing, h.journal, h.paused, h.missed = time.Now(), true, false, false, 0
	var err error
	if h.notify, err = fsnotify.NewBufferedWatcher(eventBuffer); err != nil {
		h.notify = nil
		return
	}
	notify, m, root := h.notify, h.fs.mount, h.fs.cfg.Root
	h.missing = false
	for _, dir := range []string{root, filepath.Join(root, haDir), filepath.Join(root, localName)} {
		// To look up the path may hang.
		_, err := query(ctx, m, func() (struct{}, error) { return struct{}{}, notify.Add(dir) })
		h.missing = h.missing || err != nil
	}
	if h.fs.cfg.Journal != "" {
		h.journal = notify.Add(filepath.Dir(h.fs.cfg.Journal)) == nil
	}
}

// pauseFrom is the time until the next poll from which the journal is not watched
// meanwhile. In a busy cluster every write would wake this process.
const pauseFrom = 200 * time.Millisecond

// pauseJournal stops watching the journal. No change is missed, as [hints.resumeJournal] is
// called before the next poll.
func (h *hints) pauseJournal() {
	if h.notify != nil && h.journal && !h.paused {
		h.paused = h.notify.Remove(filepath.Dir(h.fs.cfg.Journal)) == nil
	}
}

func (h *hints) resumeJournal() {
	if h.paused && h.notify != nil {
		h.paused = false
		h.journal = h.notify.Add(filepath.Dir(h.fs.cfg.Journal)) == nil
	}
}

// eventBuffer is how many events are kept while a poll hangs.
const eventBuffer = 64

// update checks the watches after a poll. It renews them when pmxcfs was mounted again, and
// from time to time while some are missing. A journal that was not written for changes is
// not reliable.
func (h *hints) update(ctx context.Context, why hint, found []Event) {
	if slices.Contains(found, Event{Change: MountBack}) || h.missing && time.Since(h.renewed) >= renewPause {
		h.renew(ctx)
		return
	}
	written := slices.ContainsFunc(found, func(e Event) bool { return e.Change == FileChanged })
	switch {
	case why&journalHint != 0:
		h.missed = 0
	case written:
		h.missed++
		h.journal = h.journal && h.missed <= maxMissed
	}
}

// classify returns the hint that an event gives. open is false if the watcher has failed.
func (h *hints) classify(ctx context.Context, ev fsnotify.Event, open bool) hint {
	if !open {
		h.notify = nil
		h.renew(ctx)
		return localHint | journalHint
	}
	if ev.Has(fsnotify.Create) && ev.Name == filepath.Join(h.fs.cfg.Root, haDir) {
		h.renew(ctx)
	}
	return h.watched[ev.Name]
}
