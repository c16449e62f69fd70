package queue_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
)

func TestStopReplacesWaitingCommandAndFollowsRunningOne(t *testing.T) {
	running := action.Command{SID: "vm:100", UID: "a", State: ha.Started}
	q := queue.New([]action.Command{running})
	q.Add(action.Command{SID: "vm:101", UID: "b", State: ha.Started})
	require.False(t, q.HasStops())
	q.Stop("vm:100")
	q.Stop("vm:101")
	require.Equal(t, map[ha.SID]queue.Job{
		"vm:100": {Command: running, Running: true, ThenStop: true},
		"vm:101": {Command: action.OwnStop("vm:101")},
	}, maps.Collect(q.All()))
}
