package storm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// threeNodesWith returns a scenario with one guest and the given further lines.
func threeNodesWith(t *testing.T, lines ...string) *scenario.Scenario {
	t.Helper()
	const head = "seed 1\nnode node1 native native\nnode node2 native native\nnode node3 native native\n" +
		"steady 3\nguest vm:100 node1 started\n"
	h, err := Decode(strings.NewReader(head + strings.Join(lines, "\n")))
	require.NoError(t, err)
	return h
}

func TestSearch(t *testing.T) {
	t.Run("finds a seed for each master", func(t *testing.T) {
		for _, node := range []string{"node1", "node2", "node3"} {
			h := threeNodesWith(t, "end 30", "expect "+node+"/crm: has taken priv/lock/ha_manager_lock")
			found, err := Search(h)
			require.NoError(t, err)
			require.NoError(t, Verify(h, found.Result))
		}
	})
	t.Run("stops at a violation", func(t *testing.T) {
		h := threeNodesWith(t, "at 1 must-run vm:100", "end 2", "expect no such line")
		found, err := Search(h)
		require.NoError(t, err)
		require.NotNil(t, found.Violation)
		require.NotErrorIs(t, Verify(h, found.Result), ErrMissedCase)
	})
	t.Run("gives up", func(t *testing.T) {
		h := threeNodesWith(t, "at 1 await no such line", "end 2")
		found, err := Search(h)
		require.NoError(t, err)
		require.ErrorIs(t, Verify(h, found.Result), ErrMissedCase)
	})
}

func TestAwaitPostponesTheRestOfTheScenario(t *testing.T) {
	r := run(t, threeNodesWith(t, "at 60 command migrate vm:100 node2", "at 60 await vm:100: is locked",
		"at 60 leave node1 off", "at 65 revive node1", "end 80"))
	timeOf := func(text string) time.Duration {
		i := slices.IndexFunc(r.Journal, func(l cluster.Line) bool { return l.Contains(text) })
		require.NotEqual(t, -1, i, text)
		return r.Journal[i].At
	}
	locked := timeOf("vm:100: is locked")
	require.Equal(t, locked, timeOf("node1: goes off"))
	require.NotContains(t, r.Log(), "its target waits")
	require.Equal(t, locked+5*time.Second, timeOf("===: revive"))
	require.Equal(t, locked+20*time.Second, r.Time)
}
