package ha_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestDescribeHealth(t *testing.T) {
	const now = 10000
	for want, h := range map[string]ha.GuestHealth{
		"not checked now; restarted once on this node in the last hour": {Restarts: []ha.Epoch{now - 3600, now - 10}},
		"well: its agent answers":                          {Verdict: ha.VerdictWell, Reason: "its agent answers"},
		"suspect for 1m10s: its command fails":             {Verdict: ha.VerdictSilent, Reason: "its command fails", Since: now - 70},
		`unknown to this release (ill): a\u001b[2J\u000ab`: {Verdict: "ill", Reason: "a\x1b[2J\nb"},
		"dead, and at its limit of restarts for another 5m0s; restarted 2 times on this node in the last hour": {
			Verdict: ha.VerdictLimit, Until: now + 300, Restarts: []ha.Epoch{now - 3300, now},
		},
	} {
		require.Equal(t, want, h.Describe(now))
	}
}

func TestAdviceMakesRoomForResults(t *testing.T) {
	full := &ha.LRMStatus{Results: map[string]ha.Result{}, Order: map[ha.SID]ha.Turn{}, Health: map[ha.SID]ha.GuestHealth{}}
	for i := range 100 {
		sid := ha.SID(fmt.Sprint("vm:", i))
		full.Results[string(sid)], full.Order[sid] = ha.Result{SID: sid}, ha.Turn{Stage: ha.StagePause}
		full.Health[sid] = ha.GuestHealth{Verdict: ha.VerdictWell, Restarts: []ha.Epoch{1}[:i%2]}
	}
	var kept [][2]int
	for size := len(full.Encode()) + 100; len(kept) < 4; {
		s := full.Clone()
		s.DropAdvice(size)
		require.Equal(t, full.Results, s.Results)
		require.LessOrEqual(t, len(s.Encode()), size)
		kept, size = append(kept, [2]int{len(s.Order), len(s.Health)}), len(s.Encode())
	}
	require.Equal(t, [][2]int{{100, 100}, {0, 100}, {0, 50}, {0, 0}}, kept)
}
