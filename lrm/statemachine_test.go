package lrm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// protecting returns an active LRM on whose node vm:100 runs.
func protecting(t *testing.T) (*testNode, *LRM) {
	n, l := newTestNode()
	n.Assign("vm:100", ha.Started, "a")
	require.NoError(t, l.changeState())
	require.Equal(t, ha.LRMActive, l.State())
	require.True(t, n.open)
	n.Runs["vm:100"] = true
	return n, l
}

func TestALostLockEndsTheUpdatesAfterTheGracePeriod(t *testing.T) {
	n, l := protecting(t)
	refreshed := n.Time
	for n.refused = true; n.Time < refreshed+100; n.Time++ {
		require.NoError(t, l.changeState())
		require.False(t, l.lock.HoldsLock())
	}
	require.Equal(t, ha.LRMLostAgentLock, l.State())
	require.Equal(t, refreshed+ha.DefaultGrace-1, n.fed)
	require.True(t, n.open)
	require.Zero(t, l.lock.SelfFenceTimeouts())
}

func TestANodeThatIsToBeFencedUpdatesNothing(t *testing.T) {
	n, l := protecting(t)
	n.Assign("vm:100", ha.Fence, "b")
	for range 3 {
		n.Time++
		require.NoError(t, l.changeState())
		require.False(t, l.lock.Confirm())
	}
	require.Equal(t, ha.LRMLostAgentLock, l.State())
	require.Zero(t, n.fed)
}
