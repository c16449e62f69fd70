package retry

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestPausesGrowUpToTheLongest(t *testing.T) {
	p := Policy{Pause: 60, MaxPause: 400}
	var got []ha.Epoch
	for _, tries := range []int{-1, 0, 1, 2, 3, math.MaxInt} {
		got = append(got, p.PauseAfter(tries))
	}
	require.Equal(t, []ha.Epoch{60, 60, 120, 240, 400, 400}, got)
	require.EqualValues(t, 7200, Policy{Pause: 7200, MaxPause: 3600}.PauseAfter(3), "the first pause is never cut")
}

func TestEachObstacleIsEnough(t *testing.T) {
	for want, change := range map[Obstacle]func(*Case){
		None:      func(*Case) {},
		NoPolicy:  func(c *Case) { c.Policy = Policy{} },
		NoRecord:  func(c *Case) { c.Record.Failed = 0 },
		Exhausted: func(c *Case) { c.Policy.Tries = 1 },
		NotWanted: func(c *Case) { c.Wanted = false },
		Disarmed:  func(c *Case) { c.Armed = false },
		Moved:     func(c *Case) { c.AtHome = false },
		NodeAway:  func(c *Case) { c.NodeReady = false },
		Pausing:   func(c *Case) { c.Now-- },
	} {
		c := Case{
			Policy: Policy{ID: "p", Pause: 60, MaxPause: 600}, Record: ha.Retry{Failed: 1000, Tries: 1}, Now: 1120,
			Wanted: true, Armed: true, AtHome: true, NodeReady: true,
		}
		change(&c)
		require.Equal(t, want, c.Obstacle())
	}
}

func TestTheCountEndsAfterAnUnbrokenRun(t *testing.T) {
	r := Aged(ha.Retry{Tries: 2}, true, 1000)
	require.Equal(t, 2, Aged(r, true, 1000+Steady-1).Tries)
	require.Zero(t, Aged(r, true, 1000+Steady))
	require.Equal(t, 2, Aged(Aged(r, false, 1100), true, 1000+Steady).Tries)
	require.Equal(t, ha.Retry{Failed: 50}, Aged(ha.Retry{Failed: 1000}, false, 50), "a clock was set back")
}
