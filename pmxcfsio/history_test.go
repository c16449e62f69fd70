package pmxcfsio_test

import (
	"fmt"
	"time"
)

// lockEvent is a kind of event in the history of a lock.
type lockEvent string

const (
	lockTaken     lockEvent = "start"   // pmxcfs carried out a mkdir: the node holds the lock
	lockRefreshed lockEvent = "refresh" // pmxcfs carried out a utime
	lockRemoved   lockEvent = "remove"  // pmxcfs carried out a rmdir
	holderUntil   lockEvent = "hold"    // the process assumes that it holds the lock until a time
	holderActs    lockEvent = "act"     // the process did something that only the holder may do
	holderStops   lockEvent = "leave"   // the process no longer assumes that it holds the lock
)

// record is one line of a history.
type record struct {
	at    time.Duration
	node  int
	event lockEvent
	until time.Duration // of holderUntil
}

// history checks a recorded history of one lock as it is written, and keeps
// the last of it to show.
type history struct {
	margin time.Duration // for how long after a refresh the holder acts

	last   [24]record
	n      int
	claims map[int]record // by node: the last holderUntil
	owner  int            // the node whose directory it is; -1: none
	fresh  time.Duration  // when the owner made or refreshed it last
	count  map[lockEvent]int
	stolen int // takeovers of expired locks
}

func newHistory() *history {
	return &history{margin: lifetime, claims: map[int]record{}, owner: -1, count: map[lockEvent]int{}}
}

// add takes in what happened and returns what is wrong with it.
func (h *history) add(r record) error {
	h.last[h.n%len(h.last)] = r
	h.n++
	h.count[r.event]++
	switch r.event {
	case lockTaken:
		if h.owner >= 0 && h.owner != r.node {
			h.stolen++
			if age := r.at - h.fresh; age < h.margin {
				return h.wrong("node %d took the lock %v after node %d refreshed it", r.node, age, h.owner)
			}
		}
		h.owner, h.fresh = r.node, r.at
	case lockRefreshed:
		if h.owner != r.node {
			return h.wrong("node %d refreshed the lock of node %d", r.node, h.owner)
		}
		h.fresh = r.at
	case lockRemoved:
		if h.owner != r.node && r.at-h.fresh < lifetime {
			return h.wrong("node %d removed the lock of node %d", r.node, h.owner)
		}
		h.owner = -1
	case holderUntil:
		h.claims[r.node] = r
	case holderStops:
		delete(h.claims, r.node)
	case holderActs:
		for node, c := range h.claims {
			if node != r.node && c.until-lifetime+h.margin > r.at {
				return h.wrong("node %d acts while node %d may act until %v", r.node, node, c.until)
			}
		}
	}
	return nil
}

func (h *history) wrong(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	for i := max(0, h.n-len(h.last)); i < h.n; i++ {
		r := h.last[i%len(h.last)]
		text += fmt.Sprintf("\n%14v node %d %-8s", r.at, r.node, r.event)
		if r.event == holderUntil {
			text += fmt.Sprintf(" until %v", r.until)
		}
	}
	return fmt.Errorf("%s", text)
}
