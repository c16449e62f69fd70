package contract

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// breaks checks a lock that one daemon takes, and another node looks at and breaks.
func breaks(t testing.TB, w World, take func() bool, look func() (ha.Epoch, error), breakLock func(ha.Epoch) bool) {
	t.Helper()
	stamp := func() ha.Epoch {
		s, err := look()
		require.NoError(t, err)
		return s
	}
	require.Zero(t, stamp(), "a free lock")
	require.True(t, take())
	old := stamp()
	require.NotZero(t, old)
	w.Advance(2)
	require.Equal(t, old, stamp(), "without a refresh")
	require.True(t, take())
	require.False(t, breakLock(old), "the holder has refreshed it since")
	require.True(t, take(), "the holder keeps it")
	last := stamp()
	require.True(t, breakLock(last))
	require.False(t, take(), "the holder has lost it")
}

var earlyLockClauses = []Clause{
	{Name: "an agent lock is broken only with its last stamp", Check: func(t testing.TB, w World) {
		master, node := w.CRM(w.Nodes()[0]), w.Nodes()[1]
		breaks(t, w, w.LRM(node).TakeAgentLock,
			func() (ha.Epoch, error) { return master.AgentLockStamp(node) },
			func(stamp ha.Epoch) bool { return master.BreakAgentLock(node, stamp) })
	}},
	{Name: "the manager lock is broken only with its last stamp", Check: func(t testing.TB, w World) {
		standby := w.CRM(w.Nodes()[1])
		breaks(t, w, w.CRM(w.Nodes()[0]).ManagerLock, standby.ManagerLockStamp, standby.BreakManagerLock)
		require.True(t, standby.ManagerLock())
	}},
	{Name: "the version of the members shows a return that nobody saw", Needs: []Condition{CutOff}, Check: func(t testing.TB, w World) {
		env, node := w.CRM(w.Nodes()[0]), w.Nodes()[2]
		version := func() fence.MembersVersion {
			v, err := env.MembersVersion()
			require.NoError(t, err)
			return v
		}
		set(t, w, CutOff, node)
		before := version()
		w.Advance(2)
		require.Equal(t, before, version(), "without a change")
		restore(t, w, CutOff, node)
		set(t, w, CutOff, node)
		require.NotEqual(t, before, version())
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
