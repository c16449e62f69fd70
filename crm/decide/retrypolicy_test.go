package decide

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestPausesGrowUpToTheLongest(t *testing.T) {
	p := RetryPolicy{Pause: 60, MaxPause: 400}
	var got []ha.Seconds
	for _, tries := range []int{-1, 0, 1, 2, 3, math.MaxInt} {
		got = append(got, p.PauseAfter(tries))
	}
	require.Equal(t, []ha.Seconds{60, 60, 120, 240, 400, 400}, got)
	require.EqualValues(t, 7200, RetryPolicy{Pause: 7200, MaxPause: 3600}.PauseAfter(3), "the first pause is never cut")
}

func TestRetryAfterError(t *testing.T) {
	t.Run("each obstacle is enough", func(t *testing.T) {
		for want, change := range map[RetryObstacle]func(*RetryCase){
			RetryAllowed:   func(*RetryCase) {},
			RetryNoPolicy:  func(c *RetryCase) { c.Policy = RetryPolicy{} },
			RetryNoRecord:  func(c *RetryCase) { c.Record.Failed = 0 },
			RetryExhausted: func(c *RetryCase) { c.Policy.Tries = 1 },
			RetryNotWanted: func(c *RetryCase) { c.Wanted = false },
			RetryDisarmed:  func(c *RetryCase) { c.Armed = false },
			RetryMoved:     func(c *RetryCase) { c.AtHome = false },
			RetryNodeAway:  func(c *RetryCase) { c.NodeReady = false },
			RetryPausing:   func(c *RetryCase) { c.Now-- },
		} {
			c := RetryCase{
				Policy: RetryPolicy{ID: "p", Pause: 60, MaxPause: 600}, Record: ha.Retry{Failed: 1000, Tries: 1}, Now: 1120,
				Wanted: true, Armed: true, AtHome: true, NodeReady: true,
			}
			change(&c)
			require.Equal(t, want, c.Obstacle())
		}
	})

	t.Run("count ends after an unbroken run", func(t *testing.T) {
		r := ageRetry(ha.Retry{Tries: 2}, true, 1000)
		require.Equal(t, 2, ageRetry(r, true, 1000+RetryResetAfter-1).Tries)
		require.Zero(t, ageRetry(r, true, 1000+RetryResetAfter))
		require.Equal(t, 2, ageRetry(ageRetry(r, false, 1100), true, 1000+RetryResetAfter).Tries)
		require.Equal(t, ha.Retry{Failed: 50}, ageRetry(ha.Retry{Failed: 1000}, false, 50), "a clock was set back")
	})
}
