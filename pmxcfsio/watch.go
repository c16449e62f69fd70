package pmxcfsio

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"pveha/internal/budget"
	"pveha/internal/supervise"
)

// order sorts the events that are received at once.
var order = []Change{MountLost, MountBack, QuorumChanged, MembersChanged, GuestsChanged, FileChanged}

// Times between two polls. Without a journal it takes this long to notice changes by other
// nodes. With one, only changes of the membership and the quorum, which are not in it.
const (
	defaultInterval   = 400 * time.Millisecond
	journaledInterval = 10 * time.Second
)

// Watcher reports changes of the membership, the guests, and the files of the HA stack.
type Watcher struct {
	poller   *poller
	hints    *hints
	interval time.Duration
	late     func(time.Duration)
	pending  map[Event]bool
	events   chan []Event
	stop     context.CancelFunc
	ended    chan struct{}
}

// Watch starts a watcher. It ends with ctx or by Close. If pmxcfs is not mounted yet, there
// is a MountBack when it is.
func (f *FS) Watch(ctx context.Context, cfg WatchConfig) *Watcher {
	ctx, stop := context.WithCancel(ctx)
	w := &Watcher{
		poller:   newPoller(f, cfg),
		hints:    newHints(f),
		interval: orDefault(cfg.Interval, defaultInterval),
		late:     cfg.Late,
		pending:  map[Event]bool{},
		events:   make(chan []Event),
		stop:     stop,
		ended:    make(chan struct{}),
	}
	w.hints.renew(ctx)
	w.poller.journal = w.hints.journal
	w.poller.poll(ctx, localHint|journalHint)
	supervise.Go(supervise.Events, func() { w.run(ctx) })
	return w
}

// Events returns the channel of events. One receive gets all events since the last, without
// duplicates and in the order of the constants. The channel is closed when the watcher has
// ended.
func (w *Watcher) Events() <-chan []Event { return w.events }

// Close ends the watcher and waits until it has.
func (w *Watcher) Close() {
	w.stop()
	<-w.ended
}

func (w *Watcher) run(ctx context.Context) {
	defer close(w.ended)
	defer close(w.events)
	defer w.hints.close()
	start := time.Now() // of the budget's clock
	polls := budget.Budget{Burst: pollBurst}
	var took time.Duration // by the last poll
	gap := func() time.Duration { return gapAfter(took, w.poller.awaits() != "") }
	due := start.Add(w.pause()) // the next poll
	timer := time.NewTimer(w.pause())
	defer timer.Stop()
	var why hint // for the next poll
	limited := func() bool { return why == journalHint || why != noHint && w.poller.awaits() != "" }
	for {
		var out chan<- []Event
		var batch []Event
		if len(w.pending) > 0 {
			out, batch = w.events, sorted(w.pending)
		}
		select {
		case <-ctx.Done():
			return
		case out <- batch:
			clear(w.pending)
		case <-timer.C:
			w.hints.resumeJournal()
			began := time.Now()
			if limited() {
				polls.Spend(began.Sub(start), gap())
			}
			changes := w.poller.poll(ctx, why)
			took = time.Since(began)
			if w.late != nil {
				w.late(time.Since(due))
			}
			w.note(changes)
			w.hints.update(ctx, why, changes)
			w.poller.journal = w.hints.journal
			why = noHint
			due = time.Now().Add(w.pause())
			timer.Reset(w.pause())
		case ev, open := <-w.hints.events():
			h := w.hints.classify(ctx, ev, open)
			why |= h
			if h == noHint {
				continue
			}
			wait := hintDelay
			if limited() {
				wait = max(wait, polls.Wait(time.Since(start), gap()))
			}
			if wait >= pauseFrom {
				w.hints.pauseJournal()
			}
			if soon := time.Now().Add(wait); soon.Before(due) {
				due = soon
				timer.Reset(time.Until(due))
			}
		}
	}
}

// pause returns the time until the next poll without a hint.
func (w *Watcher) pause() time.Duration {
	if w.hints.journal {
		return max(w.interval, w.poller.fs.pollInterval)
	}
	return w.interval
}

// note adds events to those that were not received yet.
func (w *Watcher) note(changes []Event) {
	for _, e := range changes {
		if e.Change == MountLost {
			delete(w.pending, Event{Change: MountBack})
		}
		w.pending[e] = true
	}
}

func sorted(pending map[Event]bool) []Event {
	return slices.SortedFunc(maps.Keys(pending), func(a, b Event) int {
		return cmp.Or(cmp.Compare(slices.Index(order, a.Change), slices.Index(order, b.Change)), cmp.Compare(a.File, b.File))
	})
}
