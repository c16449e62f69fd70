package pve_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
	"pveha/testbed/nodes"
)

func TestEventsWakeLRM(t *testing.T) {
	w := nodes.New(t)
	workers := &fakeWorkers{changed: make(chan struct{}, 1)}
	guests := &fakeGuests{changed: make(chan struct{}, 1)}
	env := w.NewLRM("node2", workers, guests)
	nodes.Run(t, env.Run)
	n := w.Cluster.Node("node1")
	status := &ha.ManagerStatus{MasterNode: "node1", Timestamp: 1}
	wakes := w.Wakes("node2", env.Waker)
	wakes.Settle(t, func() {
		status.Timestamp++
		status.MasterNode += "x"
		require.NoError(t, n.Replace(store.ManagerStatusFile, status.Encode()))
	})

	status.Timestamp++
	require.NoError(t, n.Replace(store.ManagerStatusFile, status.Encode()))
	w.Queue("arm-ha")
	wakes.RequireQuiet(t, "a status that was only written again, and what is the master's")

	status.NodeStatus = map[string]ha.NodeState{"node2": ha.NodeMaintenance}
	require.NoError(t, n.Replace(store.ManagerStatusFile, status.Encode()))
	wakes.RequireWoken(t, "an order")
	wakes.Quiet(t)
	workers.changed <- struct{}{}
	wakes.RequireWoken(t, "a worker that ended")
	guests.changed <- struct{}{}
	wakes.RequireWoken(t, "a guest that died")
	alive, known := env.GuestAlive("vm:101")
	require.True(t, alive && known)
	require.NoError(t, w.Cluster.Partition("node2"))
	wakes.RequireWoken(t, "quorum that is lost")
	await.True(t, "it is told", func() bool { return w.Log.Has("this node has no quorum") })
	require.NoError(t, w.Cluster.Heal("node2"))
	await.True(t, "it is told", func() bool { return w.Log.Has("this node has quorum again") })
}

type fakeGuests struct{ changed chan struct{} }

func (g *fakeGuests) Alive(ha.SID) (alive, known bool) { return true, true }
func (g *fakeGuests) Changed() <-chan struct{}         { return g.changed }
func (g *fakeGuests) Processes() ([]ha.SID, error)     { return nil, nil }
func (g *fakeGuests) RunState(ha.SID) string           { return ha.RunStateRunning }
func (g *fakeGuests) Kill(ha.SID) error                { return nil }
func (g *fakeGuests) TakeEnded() []ha.SID              { return nil }
