package cfsemu

import (
	"slices"
	"sync"
	"time"
)

// scheduler has the lock and the time of a cluster, the events that are due later, and the calls that wait.
type scheduler struct {
	clock Clock

	mu      sync.Mutex
	now     time.Time // of the current event
	events  []event   // by time, then in the order in which they were scheduled
	closed  bool
	changed chan struct{} // closed when something has changed that calls wait for
	waiters int
}

// event is something scheduled for later.
type event struct {
	at  time.Time
	run func()
}

// schedule schedules run for a time.
func (s *scheduler) schedule(at time.Time, run func()) {
	i, _ := slices.BinarySearchFunc(s.events, at, func(e event, at time.Time) int {
		if e.at.After(at) {
			return 1
		}
		return -1 // after those with the same time
	})
	s.events = slices.Insert(s.events, i, event{at, run})
	s.broadcast() // waiting calls must check the time again
}

// settle runs all events that are due. Every call starts with it.
func (s *scheduler) settle() {
	now := s.clock.Now()
	for len(s.events) > 0 && !s.events[0].at.After(now) {
		e := s.events[0]
		s.events = s.events[1:]
		if e.at.After(s.now) {
			s.now = e.at
		}
		e.run()
	}
	s.now = now
}

// broadcast wakes all waiting calls.
func (s *scheduler) broadcast() {
	if s.waiters > 0 {
		close(s.changed)
		s.changed = make(chan struct{})
	}
}

// wait releases the lock until done returns true, or until the time if that is not
// zero. It returns at once if the cluster is closed.
func (s *scheduler) wait(until time.Time, done func() bool) {
	for !s.closed && !done() {
		if !until.IsZero() && !until.After(s.now) {
			return
		}
		next := until
		if len(s.events) > 0 && (next.IsZero() || s.events[0].at.Before(next)) {
			next = s.events[0].at
		}
		s.pause(next)
		s.settle()
	}
}

// pause waits without the lock for a change or for a time.
func (s *scheduler) pause(next time.Time) {
	changed := s.changed
	s.waiters++
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.waiters--
	}()
	if w, ok := s.clock.(Waiter); ok {
		w.Wait(next, changed)
		return
	}
	var fired <-chan time.Time
	if !next.IsZero() {
		timer, stop := s.clock.Timer(next.Sub(s.clock.Now()))
		defer stop()
		if !next.After(s.clock.Now()) {
			return // the clock was moved in the meantime
		}
		fired = timer
	}
	select {
	case <-changed:
	case <-fired:
	}
}
