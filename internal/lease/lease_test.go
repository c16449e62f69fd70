package lease_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/internal/safety/safetytest"
)

// How long the machine lives after the last update of its watchdog, and a lock after
// its last refresh, in seconds.
const (
	resetTime    = 60 + 10 // of the multiplexer and of the device
	lockLifetime = 120
)

// period is the time between two refreshes, in seconds.
const period = 10

// world is a lock server and a watchdog that are slow, fail and hang.
type world struct {
	*rand.Rand
	now       ha.Instant
	steady    bool       // everything works at once
	refreshed ha.Instant // when the server heard of the last refresh
	armed     bool
	fed       ha.Instant
	updates   int
	timeouts  ha.Timeouts // of the multiplexer; zero: it does not answer
	failed    error       // what the model has found
}

var _ lease.Env = (*world)(nil)

func (w *world) Monotonic() ha.Instant { return w.now }
func (w *world) Sleep(seconds int64)   { w.pass(ha.Seconds(seconds)) }

func (w *world) SleepUntil(t ha.Instant) bool {
	w.pass(max(0, t.Sub(w.now)))
	return false
}

// pass lets time pass. A machine that its watchdog does not reset before another
// node can have the lock breaks the self-fencing timeout.
func (w *world) pass(d ha.Seconds) {
	w.now = w.now.Add(d)
	if w.armed && w.fed+resetTime >= w.refreshed+lockLifetime && w.failed == nil {
		w.failed = fmt.Errorf("updated at %d, the last refresh was at %d", w.fed, w.refreshed)
	}
}

// dawdle lets a call take a random time.
func (w *world) dawdle() {
	switch {
	case w.steady:
	case w.IntN(20) == 0:
		w.pass(ha.Seconds(w.IntN(150)))
	case w.IntN(4) == 0:
		w.pass(ha.Seconds(w.IntN(10)))
	}
}

func (w *world) refresh() bool {
	w.dawdle()
	if !w.steady && w.IntN(3) == 0 {
		return false
	}
	w.refreshed = w.now
	w.dawdle()
	return true
}

func (w *world) feed() {
	w.fed = w.now
	w.pass(0)
}

func (w *world) OpenWatchdog() (ha.Watchdog, error) {
	if !w.steady && w.IntN(5) == 0 {
		return nil, errors.New("no watchdog")
	}
	w.armed = true
	w.feed()
	return watchdog{w}, nil
}

type watchdog struct{ w *world }

func (d watchdog) Update() error {
	if !d.w.steady && d.w.IntN(10) == 0 {
		return errors.New("watchdog has gone")
	}
	d.w.updates++
	d.w.feed()
	return nil
}

func (d watchdog) Negotiate() (ha.Timeouts, bool) { return d.w.timeouts, d.w.timeouts.Client != 0 }
func (watchdog) Fed() ha.Instant                  { return 0 }

func (d watchdog) Close() error {
	d.w.armed = false
	return nil
}

func TestLease(t *testing.T) {
	// No node can take the lock before this machine is dead, whatever fails and however long it
	// takes.
	t.Run("machine is dead before the lock is free", func(t *testing.T) {
		for seed := range uint64(3000) {
			w := &world{Rand: rand.New(rand.NewPCG(seed, 1))}
			l := lease.New(w, lease.Config{
				Refresh:        w.refresh,
				Grace:          ha.Seconds(w.IntN(2)) * ha.DefaultGrace,
				InUse:          func() bool { return w.IntN(2) == 0 },
				RetryIsUseless: func() bool { return w.IntN(4) == 0 },
				Complain:       func(string, ...any) {},
			})
			for range 60 {
				w.steady = w.IntN(3) == 0
				switch w.IntN(8) {
				case 0, 1, 2:
					if l.Take() == nil {
						require.True(t, l.Armed())
					}
				case 3, 4:
					l.Progress()
				case 5:
					l.UpdateInGrace()
				case 6:
					w.pass(ha.Seconds(w.IntN(30)))
				case 7:
					if w.IntN(4) == 0 {
						require.NoError(t, l.Disarm(safetytest.Close()))
					}
				}
				require.Equal(t, w.armed, l.Armed())
				if w.armed && w.now >= w.fed+resetTime {
					break // the machine is dead
				}
				require.NoError(t, w.failed, "seed %d", seed)
			}
		}
	})

	// A round that gets on keeps its machine alive, however long it takes.
	t.Run("long round keeps lock and watchdog", func(t *testing.T) {
		for seed := range uint64(200) {
			w := &world{Rand: rand.New(rand.NewPCG(seed, 2)), steady: true}
			l := lease.New(w, lease.Config{Refresh: w.refresh})
			require.NoError(t, l.Take())
			for w.now < 3600 {
				w.pass(ha.Seconds(w.IntN(period)))
				l.Progress()
				require.Less(t, w.now.Sub(w.fed), ha.Seconds(2*period))
				require.Less(t, w.now.Sub(w.refreshed), ha.Seconds(2*period))
			}
			require.False(t, l.Lapsed())
		}
	})

	// The cluster file system may be away for as long as the grace period.
	t.Run("watchdog is updated in the grace period", func(t *testing.T) {
		for _, grace := range []ha.Seconds{0, ha.DefaultGrace} {
			w, there := &world{Rand: rand.New(rand.NewPCG(1, 3)), steady: true}, true
			l := lease.New(w, lease.Config{Refresh: func() bool { return there && w.refresh() }, Grace: grace})
			require.NoError(t, l.Take())
			there = false
			for range 30 {
				w.pass(1)
				require.ErrorIs(t, l.Take(), lease.ErrRefused)
			}
			require.True(t, l.Lapsed())
			require.LessOrEqual(t, w.fed, grace)
			if grace > 0 {
				require.GreaterOrEqual(t, w.fed, grace-2, "a second passes between two tries")
			}
		}
	})

	// A try may hang for almost as long as the multiplexer waits. The watchdog is updated
	// before it, and not once more when the lock comes at once.
	t.Run("watchdog is updated before a try that may hang", func(t *testing.T) {
		w, hang := &world{Rand: rand.New(rand.NewPCG(1, 5)), steady: true}, ha.Seconds(0)
		l := lease.New(w, lease.Config{Grace: ha.DefaultGrace, Refresh: func() bool {
			if hang > 0 {
				require.Equal(t, w.now, w.fed, "updated before")
			}
			w.pass(hang)
			hang = 0
			return w.refresh()
		}})
		require.NoError(t, l.Take())
		for range 10 {
			w.pass(period)
			before := w.updates
			require.NoError(t, l.Take())
			require.Equal(t, before+1, w.updates)
		}
		hang = 55
		w.pass(period)
		require.NoError(t, l.Take())
		require.Equal(t, w.now, w.fed, "and after one that took long")
	})

	t.Run("lock that needs no watchdog", func(t *testing.T) {
		w := &world{Rand: rand.New(rand.NewPCG(1, 4)), steady: true}
		exempt := true
		l := lease.New(w, lease.Config{Refresh: w.refresh, Exempt: func() bool { return exempt }})
		require.NoError(t, l.Take())
		require.False(t, l.Armed())
		exempt = false
		require.NoError(t, l.Take())
		require.True(t, l.Armed())
	})

	t.Run("self-fencing timeout is kept", func(t *testing.T) {
		for seed := range uint64(1000) {
			w := &world{Rand: rand.New(rand.NewPCG(seed, 2)), timeouts: []ha.Timeouts{ha.FastTimeouts, ha.DefaultTimeouts}[seed%2]}
			l := negotiated(t, w)
			for range 60 {
				w.steady = w.IntN(3) == 0
				[]func(){l.Progress, l.UpdateInGrace, func() { l.Confirm() }, func() { l.SleepUntil(w.now + 7) }}[w.IntN(4)]()
				require.Less(t, w.fed.Add(w.timeouts.Client).Add(w.timeouts.Device), w.refreshed.Add(l.PublishedTimeouts().SelfFenceTimeout()), "seed %d", seed)
			}
			require.NoError(t, l.Disarm(safetytest.Close()))
			require.Zero(t, l.PublishedTimeouts())
		}
	})

	t.Run("only short timeouts refresh during a sleep", func(t *testing.T) {
		for timeouts, updates := range map[ha.Timeouts]int{{}: 0, ha.DefaultTimeouts: 0, ha.FastTimeouts: 4} {
			w := &world{timeouts: timeouts}
			l := negotiated(t, w)
			l.SleepUntil(10)
			require.Equal(t, updates, w.updates, timeouts)
			require.Equal(t, timeouts.Client == 0, l.PublishedTimeouts() == ha.Timeouts{}, timeouts)
		}
	})

	t.Run("late refresh counts only when it is repeated", func(t *testing.T) {
		for pause, want := range map[ha.Seconds]bool{10: true, 28: true, 29: false} {
			w, answers := &world{timeouts: ha.DefaultTimeouts, steady: true}, 2
			l := lease.New(w, lease.Config{Refresh: func() bool { answers--; return answers >= 0 }, Grace: ha.DefaultGrace})
			require.NoError(t, l.Take())
			w.now = w.now.Add(pause)
			require.Equal(t, want, l.Confirm(), pause)
			require.Equal(t, want, w.fed >= ha.Instant(pause), pause)
		}
	})

	// The multiplexer applies a short timeout when it is asked, whether or not its answer is in time.
	t.Run("late answer is read before the next full round", func(t *testing.T) {
		for name, wait := range map[string]func(*world, *lease.Lease){
			"sleep": func(w *world, l *lease.Lease) { l.SleepUntil(w.now + 1) },
			"work":  func(w *world, l *lease.Lease) { w.pass(1); l.Progress() },
		} {
			w := &world{}
			l := negotiated(t, w)
			w.timeouts = ha.FastTimeouts
			for range 2 * period {
				wait(w, l)
				require.LessOrEqual(t, w.now.Sub(w.fed), ha.FastTimeouts.Period(), name)
			}
			require.Equal(t, ha.FastTimeouts, l.PublishedTimeouts(), name)
		}
	})
}

func negotiated(t *testing.T, w *world) *lease.Lease {
	l := lease.New(w, lease.Config{Refresh: w.refresh, Grace: ha.DefaultGrace, Complain: func(string, ...any) {}})
	require.Zero(t, l.PublishedTimeouts(), "without a watchdog")
	w.steady = true
	require.NoError(t, l.Take())
	return l
}
