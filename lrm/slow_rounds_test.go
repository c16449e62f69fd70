package lrm_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
)

// Times outside of the LRM, in seconds.
const (
	lockLifetime  = 120 // after the last refresh
	clientTimeout = 60  // of a client of the watchdog multiplexer
	deviceTimeout = 10  // between the last keep-alive and the reset
	resetBy       = clientTimeout + deviceTimeout
)

// silence tracks the lock and the watchdog of a node.
type silence struct {
	locked, fed ha.Instant
	worst       ha.Seconds
	unsafe      []string
}

// follow starts to track the LRM. It must be called before anything that takes
// time.
func (w *world) follow() *silence {
	s := &silence{locked: w.now, fed: w.now}
	w.onLock = func() {
		if w.lockTaken {
			s.locked = w.now
		}
	}
	w.onUpdate = func() {
		s.worst = max(s.worst, w.now.Sub(s.fed))
		s.fed = w.now
		if w.now+resetBy > s.locked+lockLifetime {
			s.unsafe = append(s.unsafe, fmt.Sprintf("at %d the watchdog is fed for a lock of %d", w.now, s.locked))
		}
	}
	return s
}

func TestSlowRound(t *testing.T) {
	// A thousand guests are started one after the other, and each takes some time.
	t.Run("slow round that gets on keeps its watchdog", func(t *testing.T) {
		for name, prepare := range map[string]func(*world){
			"in workers":       func(w *world) { w.workers, w.startTime = 1000, 1 },
			"within the round": func(w *world) { w.guests.startTime = 1 },
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				prepare(w)
				for i := range 1000 {
					w.assign(ha.SID(fmt.Sprintf("vm:%d", 1000+i)), ha.Started, fmt.Sprint(i))
				}
				s := w.follow()
				begin := w.now
				w.round(l)
				require.Greater(t, w.now.Sub(begin), ha.Seconds(999))
				require.Less(t, s.worst, ha.Seconds(20))
				require.Empty(t, s.unsafe)
				require.Equal(t, ha.LRMActive, l.State())
			})
		}
	})

	t.Run("round that hangs does not feed the watchdog", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.guests.startTime = 300
		w.assign("vm:101", ha.Started, "b")
		s := w.follow()
		w.round(l)
		w.round(l)
		require.GreaterOrEqual(t, w.now.Sub(s.fed), ha.Seconds(300))
		require.GreaterOrEqual(t, w.now.Sub(s.locked), ha.Seconds(300), "nor is the lock refreshed after the watchdog has expired")
		require.Empty(t, s.unsafe)
	})

	// After the grace period the watchdog is not updated if the lock could not be refreshed: the master
	// may already have the lock, which it takes to mean that the node is dead.
	t.Run("slow round that loses its lock does not feed the watchdog", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.guests.startTime = 15
		for i := range 10 {
			w.assign(ha.SID(fmt.Sprintf("vm:%d", 1000+i)), ha.Started, fmt.Sprint(i))
		}
		s := w.follow()
		tries := 0
		follow := w.onLock
		w.onLock = func() {
			w.lockTaken = tries == 0
			tries++
			follow()
		}
		begin := w.now
		w.round(l)
		fed := s.fed
		require.Less(t, fed.Sub(begin), ha.Seconds(ha.DefaultGrace))
		require.Greater(t, tries, 5)
		w.round(l)
		require.Equal(t, ha.LRMLostAgentLock, l.State())
		require.Equal(t, fed, s.fed)
	})

	// After a restart, the multiplexer no longer knows its clients. As long as
	// nothing here needs protection, that is no reason for a reset.
	t.Run("lost watchdog is opened anew while nothing needs it", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		w.drop("vm:100")
		w.updateErr, w.closeErr = errBroken, errBroken
		w.round(l)
		require.Equal(t, []string{
			"err: watchdog update failed - cfs connection refused", "lock", "watchdog close",
			"err: watchdog close failed - cfs connection refused", "watchdog open",
		}, w.only("lock", "err", "watchdog"))
		require.Equal(t, ha.LRMActive, l.State())

		w.openErr = errBroken
		w.round(l)
		require.Equal(t, ha.LRMLostAgentLock, l.State(), "it is gone for longer")
		for range 50 {
			w.round(l)
		}
		w.openErr, w.updateErr = nil, nil
		w.round(l)
		require.Equal(t, ha.LRMActive, l.State(), "and comes back")
	})

	// The lifetime of the lock starts when it is refreshed, however long the answer
	// takes or the process is stopped after it. The watchdog is only updated if the
	// lock is fresh.
	t.Run("long refresh is followed by another", func(t *testing.T) {
		for name, slow := range map[string]func(w *world, l *lrm.LRM, s *silence){
			"as the round begins": func(w *world, l *lrm.LRM, _ *silence) { w.round(l) },
			"in a long round": func(w *world, l *lrm.LRM, _ *silence) {
				w.guests.startTime = 12
				w.assign("vm:101", ha.Started, "b")
				w.assign("vm:102", ha.Started, "c")
				w.round(l)
			},
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				s := w.follow()
				follow, tries := w.onLock, 0
				w.onLock = func() {
					tries++
					follow()
					w.lockTime = 0
					if tries == 1 { // after a second one the watchdog would have expired
						w.lockTime = 55
					}
				}
				slow(w, l, s)
				require.Empty(t, s.unsafe)
				require.Greater(t, tries, 1)
				require.Equal(t, ha.LRMActive, l.State())
			})
		}
	})
}

// If every answer is that late, the watchdog cannot be updated in time.
func TestRefreshesThatAreAlwaysLateLoseTheLock(t *testing.T) {
	w := newWorld(t)
	l := w.active()
	s := w.follow()
	w.lockTime = 55
	w.round(l)
	require.Empty(t, s.unsafe)
	require.Equal(t, ha.LRMLostAgentLock, l.State())
}
