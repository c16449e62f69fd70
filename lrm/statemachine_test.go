package lrm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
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

func TestWatchdogUpdates(t *testing.T) {
	t.Run("lost lock ends the updates after the grace period", func(t *testing.T) {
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
	})

	t.Run("node that is to be fenced updates nothing", func(t *testing.T) {
		n, l := protecting(t)
		n.Assign("vm:100", ha.Fence, "b")
		for range 3 {
			n.Time++
			require.NoError(t, l.changeState())
			require.False(t, l.lock.Confirm())
		}
		require.Equal(t, ha.LRMLostAgentLock, l.State())
		require.Zero(t, n.fed)
	})
}

// The cases are the rows of the table of transitions in statemachine.go that depend on the lock and the master alone.
func TestChangeState(t *testing.T) {
	type step func(*testNode)
	var start step = func(n *testNode) { n.Assign("vm:100", ha.Started, "a") }
	var fence step = func(n *testNode) { n.Assign("vm:100", ha.Fence, "b") }
	var refuse step = func(n *testNode) { n.refused = true }
	var grant step = func(n *testNode) { n.refused = false }
	var nothing step = func(*testNode) {}
	maintenance := func(on bool) step {
		return func(n *testNode) {
			n.Manager.NodeRequest = map[string]ha.NodeRequest{lrmtest.Here: {Maintenance: on}}
			n.Round.Reload()
		}
	}
	for name, c := range map[string]struct {
		steps    []step // a transition follows each
		want     ha.LRMState
		watchdog bool
	}{
		"no service":                   {[]step{nothing}, ha.LRMWaitForAgentLock, false},
		"lock is needed":               {[]step{start}, ha.LRMActive, true},
		"lock is refused":              {[]step{refuse, start}, ha.LRMWaitForAgentLock, false},
		"fencing without the lock":     {[]step{fence}, ha.LRMWaitForAgentLock, false},
		"refresh fails":                {[]step{start, refuse}, ha.LRMLostAgentLock, true},
		"lock is taken again":          {[]step{start, refuse, grant}, ha.LRMActive, true},
		"fencing is requested":         {[]step{start, fence, nothing}, ha.LRMLostAgentLock, true},
		"maintenance begins":           {[]step{start, maintenance(true), nothing}, ha.LRMMaintenance, true},
		"maintenance ends":             {[]step{start, maintenance(true), maintenance(false)}, ha.LRMActive, true},
		"refresh fails in maintenance": {[]step{start, maintenance(true), refuse}, ha.LRMLostAgentLock, true},
		"fencing in maintenance":       {[]step{start, maintenance(true), fence}, ha.LRMLostAgentLock, true},
	} {
		t.Run(name, func(t *testing.T) {
			n, l := newTestNode()
			for _, change := range c.steps {
				change(n)
				require.NoError(t, l.changeState())
			}
			require.Equal(t, c.want, l.State())
			require.Equal(t, c.watchdog, n.open)
		})
	}
}
