package nodestate_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

func TestInheritedChangeCountsWhateverTheClockOfTheNodeSays(t *testing.T) {
	const wall = 10_000
	silent := func(tracker *nodestate.Tracker, written ha.Epoch, now ha.Instant) bool {
		readings := map[string]nodestate.Reading{"a": {Status: &ha.LRMStatus{Timestamp: written}, At: now, Wall: ha.Epoch(wall + now)}}
		return tracker.View(nil, map[string]nodestate.Member{"a": {Online: true}}, readings, now).Silent("a")
	}
	standby := nodestate.NewTracker(nil)
	require.True(t, silent(standby, 100, 0))
	require.False(t, silent(standby, 120, 20))
	require.True(t, silent(nodestate.NewTracker(nil), 120, 30))

	master := nodestate.NewTracker(nil)
	master.InheritLRMs(standby)
	require.False(t, silent(master, 120, 30))
	require.True(t, silent(master, 120, 21+nodestate.SilentAfter), "the age counts from the change")
}
