package ha

import (
	"fmt"
	"maps"
	"slices"
)

// WaitTracker follows the waits of one daemon over time. The zero value is ready for use.
type WaitTracker struct {
	tracked map[SID]*trackedWait
	wall    Epoch
	now     Instant // of the last update
}

// trackedWait is what is remembered of a service for as long as it waits for anything.
type trackedWait struct {
	wait   Wait    // as it is published
	began  Instant // by the monotonic clock
	logged []WaitKind
}

const (
	// waitLogDelay is the number of seconds after which a wait is logged. Most waits end sooner.
	waitLogDelay = 15
	// deadlineSlack is how much a deadline may change by rounding, in seconds.
	deadlineSlack = 2
)

// Update takes the current waits, with deadlines by the monotonic clock, and the time by both clocks. It
// returns the waits as they are to be published.
func (t *WaitTracker) Update(current map[SID]Wait, wall Epoch, now Instant) map[SID]Wait {
	t.wall, t.now = wall, now
	if t.tracked == nil {
		t.tracked = map[SID]*trackedWait{}
	}
	maps.DeleteFunc(t.tracked, func(sid SID, _ *trackedWait) bool { return !current[sid].Holds() })
	published := make(map[SID]Wait, len(current))
	for sid, wait := range current {
		if t.tracked[sid] == nil {
			t.tracked[sid] = &trackedWait{wait: Wait{Since: wall}, began: now}
		}
		tracked := t.tracked[sid]
		wait = wait.Published(wall, now)
		wait.Deadline = steady(tracked.wait.Deadline, wait.Deadline)
		wait.Since = steady(tracked.wait.Since, wall.Add(-now.Sub(tracked.began))) // it changes if the clock is set
		tracked.wait = wait
		published[sid] = wait
	}
	return published
}

// steady returns the next value of a time, or the last one if only rounding has changed it.
func steady(last, next Epoch) Epoch {
	if max(next.Sub(last), last.Sub(next)) <= deadlineSlack {
		return last
	}
	return next
}

// TakeLines returns the lines for the journal that are due. A reason is logged once during the wait of a
// service, in one line for all services that share it. node is the local one.
func (t *WaitTracker) TakeLines(node string) (lines []string) {
	const named = 3
	due := map[SID]Wait{}
	for sid, tracked := range t.tracked {
		wait := tracked.wait
		if wait.For.has(ownMessage) || t.now.Sub(tracked.began) < waitLogDelay || slices.Contains(tracked.logged, wait.For) {
			continue
		}
		tracked.logged = append(tracked.logged, wait.For)
		wait.Since = 0
		due[sid] = wait
	}
	for _, g := range groupWaits(due) {
		lines = append(lines, fmt.Sprintf("delayed: %s, waiting %s (%s). %s", Some(g.SIDs, named), g.Wait, g.Wait.Ending(t.wall), g.Wait.Remedy(node)))
	}
	return lines
}
