package pve_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/lrm/pve"
	"pveha/testbed/nodes"
)

func TestANewLRMWaitsForTheFilesOfOthers(t *testing.T) {
	for name, trouble := range map[string]func(*nodes.World, *pve.LRM){
		"their corosync votes, and their pmxcfs is not there yet": func(w *nodes.World, _ *pve.LRM) {
			for _, name := range w.Nodes()[1:] {
				require.NoError(t, w.Cluster.Stop(name))
			}
		},
		"it has started without quorum": func(w *nodes.World, env *pve.LRM) {
			require.NoError(t, w.Cluster.Partition("node1"))
			require.False(t, env.Quorate())
			require.NoError(t, w.Cluster.Heal())
		},
	} {
		w := nodes.New(t)
		start := func() *pve.LRM {
			env, err := pve.New(pve.Config{Config: w.Config("node1")})
			require.NoError(t, err)
			t.Cleanup(env.Close)
			return env
		}
		old, env := start(), start()
		require.True(t, old.Quorate(), name)
		trouble(w, env)
		for _, seconds := range []int64{1, 9} {
			w.Advance(seconds)
			require.False(t, env.Quorate(), name)
			require.True(t, old.Quorate(), name)
		}
		w.Advance(1)
		require.True(t, env.Quorate(), name)
	}
}

func TestAnLRMThatWasAwayForLongWaitsToo(t *testing.T) {
	for away, waits := range map[int64]bool{80: false, 120: true} {
		w := nodes.New(t)
		env := w.Machines["node1"].LRM
		require.True(t, env.Quorate())
		require.NoError(t, w.Cluster.Partition("node1"))
		for _, seconds := range []int64{1, away} {
			w.Advance(seconds)
			require.False(t, env.Quorate())
		}
		require.NoError(t, w.Cluster.Heal())
		w.Advance(1)
		require.Equal(t, !waits, env.Quorate(), "after %d s", away)
	}
}
