package node_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/lrm/pve"
	"pveha/testbed/kit/await"
	"pveha/testbed/nodes"
)

func TestLRMRecordsWhatChangesInTheCluster(t *testing.T) {
	w := nodes.New(t)
	var mu sync.Mutex
	var events []history.Event
	cfg := w.Config("node1")
	cfg.Record = func(e history.Event) {
		mu.Lock()
		defer mu.Unlock()
		events = append(events, e)
	}
	// next waits for an event, and returns those up to it.
	next := func(kind history.Kind) (taken []history.Event) {
		await.True(t, "an event of the kind "+string(kind), func() bool {
			mu.Lock()
			defer mu.Unlock()
			i := slices.IndexFunc(events, func(e history.Event) bool { return e.Kind == kind })
			taken, events = events[:i+1], events[i+1:]
			return i >= 0
		})
		slices.Reverse(taken)
		return taken
	}
	master := w.Cluster.Node("node2")
	status := &ha.ManagerStatus{MasterNode: "node2", ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:101": {State: ha.Started, Node: "node1"}}}
	write := func() {
		status.Timestamp++
		require.NoError(t, master.Replace(store.ManagerStatusFile, status.Encode()))
	}
	write()
	env, err := pve.New(pve.Config{Config: cfg})
	require.NoError(t, err)
	t.Cleanup(env.Close)
	nodes.Run(t, env.Run)
	require.True(t, next(history.KindView)[0].View.Quorate)
	require.Equal(t, map[ha.SID]string{"vm:101": "node1"}, next(history.KindPlaces)[0].Places)
	next(history.KindFile)

	status.ServiceStatus["vm:101"].UID = "renewed"
	write()
	require.NoError(t, master.Replace("ha/groups.cfg", nil))
	next(history.KindConfig)
	require.NoError(t, master.Replace(store.PoliciesFile, []byte("retry: again\n\tall\n")))
	write()
	require.Equal(t, "again", next(history.KindConfig)[0].Config.Section, "pmxcfs counts no change of this file")
	write()
	w.Queue("migrate vm:101 node2")
	seen := next(history.KindCommand)
	require.Equal(t, "migrate vm:101 node2", seen[0].Command.Line)
	require.False(t, slices.ContainsFunc(seen, func(e history.Event) bool { return e.Kind == history.KindService || e.File != nil }))

	require.NoError(t, master.Rename("nodes/node1/qemu-server/101.conf", "nodes/node2/qemu-server/101.conf"))
	require.Equal(t, "node2", next(history.KindGuest)[0].Node)
	status.ServiceStatus["vm:101"].Node = "node2"
	write()
	require.Equal(t, "node2", next(history.KindService)[0].ServiceChange.To.Node)

	require.NoError(t, w.Cluster.Partition("node1"))
	for next(history.KindView)[0].View.Quorate {
		t.Log("the members have changed before the quorum")
	}
}
