package node

import (
	"time"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// UpdateAt implements [lease.Timer]. A time before the one that it replaces is dropped.
func (w *watchdog) UpdateAt(t ha.Instant) {
	w.mu.Lock()
	w.due = t
	starts := t != 0 && !w.timing
	w.timing = w.timing || starts
	w.mu.Unlock()
	if starts {
		pmxcfsio.SchedulerOf(w.node.clock).Go(w.runTimer)
	}
}

// runTimer runs for as long as an update is scheduled. While the lock is refreshed as usual, the time has moved on
// whenever it wakes.
func (w *watchdog) runTimer() {
	for left := w.updateIfDue(); left > 0; left = w.updateIfDue() {
		if w.node.clock.Sleep(w.node.ctx, left) != nil {
			return
		}
	}
}

// updateIfDue returns the time until the scheduled update, or zero if none is left.
func (w *watchdog) updateIfDue() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.node.clock.Boot()
	if left := time.Duration(w.due)*time.Second - now; left > 0 {
		return left
	}
	if wholeSeconds(now) == w.due {
		w.node.resets.RecordUpdate(w.client.Update())
	}
	w.timing = false
	return 0
}
