package envtest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// breaks checks a lock that one daemon takes, and another node looks at and breaks. clock is
// that of the other node.
func breaks(t testing.TB, w World, clock ha.Clock, take func() bool, look func() (stamp, seen ha.Epoch, err error), breakLock func(ha.Epoch) bool) {
	t.Helper()
	var seen ha.Epoch
	stamp := func() (s ha.Epoch) {
		var err error
		s, seen, err = look()
		require.NoError(t, err)
		require.LessOrEqual(t, seen, clock.Monotonic())
		return s
	}
	require.Zero(t, stamp(), "a free lock")
	require.True(t, take())
	old := stamp()
	require.NotZero(t, old)
	w.Advance(2)
	require.Equal(t, old, stamp(), "without a refresh")
	beforeRefresh := clock.Monotonic()
	require.True(t, take())
	require.False(t, breakLock(old), "the holder has refreshed it since")
	require.True(t, take(), "the holder keeps it")
	last := stamp()
	require.GreaterOrEqual(t, seen, beforeRefresh, "a promise must not count from before the refresh")
	require.True(t, breakLock(last))
	require.False(t, take(), "the holder has lost it")
}

var earlyLockClauses = []Clause{
	{Name: "an agent lock is broken only with its last stamp", Check: func(t testing.TB, w World) {
		master, node := w.CRM(w.Nodes()[0]), w.Nodes()[1]
		breaks(t, w, master, w.LRM(node).TakeAgentLock,
			func() (ha.Epoch, ha.Epoch, error) { return master.AgentLockStamp(node) },
			func(stamp ha.Epoch) bool { return master.BreakAgentLock(node, stamp) })
	}},
	{Name: "the manager lock is broken only with its last stamp", Check: func(t testing.TB, w World) {
		slave := w.CRM(w.Nodes()[1])
		breaks(t, w, slave, w.CRM(w.Nodes()[0]).ManagerLock, slave.ManagerLockStamp, slave.BreakManagerLock)
		require.True(t, slave.ManagerLock())
	}},
	{Name: "one node holds the takeover lock", Check: func(t testing.TB, w World) {
		first, second := w.CRM(w.Nodes()[0]), w.CRM(w.Nodes()[1])
		require.True(t, first.TakeoverLock())
		second.ReleaseTakeoverLock()
		require.False(t, second.TakeoverLock())
		first.ReleaseTakeoverLock()
		require.True(t, second.TakeoverLock())
	}},
}
