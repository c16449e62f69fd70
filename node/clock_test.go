package node

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/clock"
	"pveha/internal/ha"
)

// bubbleClock is the clock of a synctest bubble, which advances when all goroutines are
// blocked.
type bubbleClock struct{ start time.Time }

func (bubbleClock) Now() time.Time        { return time.Now() }
func (c bubbleClock) Boot() time.Duration { return time.Since(c.start) }
func (bubbleClock) Sleep(ctx context.Context, d time.Duration) error {
	return clock.System{}.Sleep(ctx, d)
}

// inBubble runs a test with a timekeeper whose clock starts at 1000.4 s.
func inBubble(t *testing.T, f func(t *testing.T, k *timekeeper, at func() time.Duration)) {
	synctest.Test(t, func(t *testing.T) {
		bubble := bubbleClock{time.Now().Add(-1000400 * time.Millisecond)}
		k := newTimekeeper(t.Context(), bubble, NewWaker(), LRM.RoundSpacing)
		start := time.Now()
		f(t, &k, func() time.Duration { return time.Since(start) })
	})
}

func TestSleepUntilCountsFullSeconds(t *testing.T) {
	inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
		require.Equal(t, ha.Instant(1000), k.Monotonic())
		require.False(t, k.SleepUntil(k.Monotonic()+3))
		require.Equal(t, 2600*time.Millisecond, at())
		require.False(t, k.SleepUntil(k.Monotonic()))
		require.False(t, k.SleepUntil(k.Monotonic()-10))
		require.Equal(t, 2600*time.Millisecond, at())
	})
}

func TestClock(t *testing.T) {
	t.Run("event ends a wait", func(t *testing.T) {
		inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
			time.AfterFunc(4*time.Second, k.waker.Wake)
			require.True(t, k.SleepUntil(1010))
			require.Equal(t, 4*time.Second, at())
		})
	})

	// An event during a round must not be missed, and must be remembered until the next
	// round.
	t.Run("event during a round ends the next wait", func(t *testing.T) {
		inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
			k.begin()
			time.Sleep(time.Second)
			k.waker.Wake()
			require.True(t, k.SleepUntil(1010))
			require.True(t, k.SleepUntil(1010), "no round has begun")
			require.Equal(t, time.Second, at())
			k.begin()
			require.False(t, k.SleepUntil(1005))
		})
	})

	t.Run("event does not cut a sleep", func(t *testing.T) {
		inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
			time.AfterFunc(time.Second, k.waker.Wake)
			k.Sleep(5)
			require.Equal(t, 5*time.Second, at())
			require.True(t, k.SleepUntil(1010))
			require.Equal(t, 5*time.Second, at())
		})
	})

	t.Run("end of a wait is not put off", func(t *testing.T) {
		inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
			time.Sleep(500 * time.Millisecond) // 1000.9
			k.begin()
			time.AfterFunc(50*time.Millisecond, k.waker.Wake)
			k.SleepUntil(1001)
			require.Equal(t, 600*time.Millisecond, at(), "the rounds would be 250 ms apart")
		})
	})

	// A change of the wall clock affects the times in files, but no delays.
	t.Run("step of the wall clock changes no delay", func(t *testing.T) {
		inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
			var step time.Duration
			k.clock = steppedClock{k.clock, &step}
			before, own := k.Now(), k.Monotonic()
			step = -time.Hour
			require.Equal(t, before-3600, k.Now())
			require.Equal(t, own, k.Monotonic())
			require.False(t, k.SleepUntil(own+3))
			require.Equal(t, 2600*time.Millisecond, at())
		})
	})

	t.Run("each round is measured once without its waits", func(t *testing.T) {
		inBubble(t, func(t *testing.T, k *timekeeper, _ func() time.Duration) {
			var took []time.Duration
			k.measure = func(d time.Duration) { took = append(took, d) }
			untilLater := func() { k.SleepUntil(k.Monotonic() + 2) }
			for i, wait := range []func(){untilLater, func() { k.Sleep(5) }, func() {}, untilLater} {
				k.begin()
				time.Sleep(time.Duration(i+1) * time.Millisecond)
				wait()
				wait()
			}
			require.Equal(t, []time.Duration{time.Millisecond, 2 * time.Millisecond, 3 * time.Millisecond, 4 * time.Millisecond}, took)
		})
	})

	t.Run("brisk daemon is quick only for a while", func(t *testing.T) {
		inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
			k.useFastRounds()
			rounds := func(n int) time.Duration {
				began := at()
				for range n {
					k.begin()
					k.waker.Wake()
					require.True(t, k.SleepUntil(k.Monotonic()+10))
				}
				return at() - began
			}
			require.Equal(t, fastBurst*fastRound, rounds(fastBurst))
			rounds(fastBurst)
			require.InDelta(t, 10*minRound, rounds(10), float64(time.Millisecond))
		})
	})
}

// Many events must not keep the machine busy with rounds.
func TestRoundsStayApartInAStorm(t *testing.T) {
	inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
		storm := time.NewTicker(time.Millisecond)
		defer storm.Stop()
		ctx, cancel := context.WithCancel(t.Context())
		var loop sync.WaitGroup
		loop.Go(func() {
			for {
				select {
				case <-storm.C:
					k.waker.Wake()
				case <-ctx.Done():
					return
				}
			}
		})
		rounds := 0
		for at() < 10*time.Second {
			k.begin()
			rounds++
			require.True(t, k.SleepUntil(k.Monotonic()+10))
		}
		cancel()
		loop.Wait()
		require.Equal(t, int(10*time.Second/minRound), rounds)
	})
}

// Long rounds may follow each other immediately, but only a few times.
func TestRoundsThatTakeLongAreFarApartInTheLongRun(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{
		time.Millisecond: minRound, 60 * time.Millisecond: 600 * time.Millisecond, 200 * time.Millisecond: maxRound, 3 * time.Second: 3 * time.Second,
	} {
		inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
			var begun []time.Duration
			for range 100 {
				k.begin()
				begun = append(begun, at())
				time.Sleep(took)
				k.waker.Wake()
				require.True(t, k.SleepUntil(k.Monotonic()+10))
			}
			require.Equal(t, max(minRound, took), begun[1]-begun[0], took)
			require.InDelta(t, want, begun[99]-begun[98], float64(time.Millisecond), took)
		})
	}
}

func TestCloseEndsEveryWait(t *testing.T) {
	inBubble(t, func(t *testing.T, k *timekeeper, at func() time.Duration) {
		ctx, cancel := context.WithCancel(t.Context())
		k.ctx = ctx
		time.AfterFunc(time.Second, cancel)
		k.Sleep(3600)
		require.False(t, k.SleepUntil(9999))
		require.Equal(t, time.Second, at())
	})
}

// steppedClock is a clock whose wall clock was changed.
type steppedClock struct {
	clock.Clock
	step *time.Duration
}

func (c steppedClock) Now() time.Time { return c.Clock.Now().Add(*c.step) }
