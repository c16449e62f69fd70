package nodestate_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// world is a clock and a log, with a tracker and the states that follow from its views.
type world struct {
	now    ha.Instant
	events []string
	*nodestate.Tracker
	nodestate.States
}

func (w *world) tracker(initial nodestate.States) *world {
	w.Tracker, w.States = nodestate.NewTracker(nil), initial
	return w
}

// Update is the first part of a round.
func (w *world) Update(members map[string]nodestate.Member, modes map[string]ha.LRMMode) error {
	view := w.View(w.States, members, nil, w.now)
	view.Modes = modes
	next, log, err := w.Next(view)
	for _, e := range log {
		w.events = append(w.events, string(e.Level)+": "+e.Text)
	}
	w.States = next
	return err
}

// lost asks as a round does: only about a node that is not online.
func (w *world) lost(node string) bool { return !w.Online(node) && w.CheckFenceDelay(node, w.now) }

func TestOfflineClockStartsWithTheFirstQuestion(t *testing.T) {
	w := &world{now: 1000}
	tracker := w.tracker(map[string]ha.NodeState{"a": ha.NodeUnknown})
	w.now = 5000 // the first check is after this
	require.False(t, tracker.lost("a"), "the clock starts")
	w.now = 5059
	require.False(t, tracker.lost("a"))
	w.now = 5060
	require.True(t, tracker.lost("a"))
	require.True(t, tracker.lost("a"), "and it does not start anew")
	require.False(t, tracker.lost("b"), "each node has its own")
}

func TestOfflineClockOfAnOnlineNode(t *testing.T) {
	w := &world{now: 1000}
	tracker := w.tracker(map[string]ha.NodeState{"a": ha.NodeOnline})
	require.False(t, tracker.lost("a"))
	w.now = 2000
	require.NoError(t, tracker.Update(map[string]nodestate.Member{"a": {}}, nil))
	require.Equal(t, ha.NodeUnknown, tracker.Of("a"))
	require.False(t, tracker.lost("a"), "the question at 1000 started nothing")
	w.now = 2060
	require.True(t, tracker.lost("a"))
}

func TestOfflineCountsFromTheLastTimeOnline(t *testing.T) {
	w := &world{now: 1000}
	tracker := w.tracker(nil)
	online := map[string]nodestate.Member{"a": {Online: true}}
	offline := map[string]nodestate.Member{"a": {}}
	require.NoError(t, tracker.Update(online, nil))
	w.now = 1010
	require.NoError(t, tracker.Update(online, nil))
	w.now = 1020
	require.NoError(t, tracker.Update(offline, nil))
	w.now = 1069
	require.False(t, tracker.lost("a"))
	w.now = 1070
	require.True(t, tracker.lost("a"))
	require.NoError(t, tracker.Update(online, nil))
	require.NoError(t, tracker.Update(offline, nil))
	require.False(t, tracker.lost("a"), "it was back")
}

func TestNodeRemovedFromTheCluster(t *testing.T) {
	w := &world{now: 0}
	tracker := w.tracker(nil)
	both := map[string]nodestate.Member{"a": {Online: true}, "b": {Online: true}}
	one := map[string]nodestate.Member{"a": {Online: true}}
	require.NoError(t, tracker.Update(both, nil))

	for _, c := range []struct {
		at   ha.Instant
		want ha.NodeState
	}{{10, ha.NodeUnknown}, {20, ha.NodeGone}, {3599, ha.NodeGone}} {
		w.now = c.at
		require.NoError(t, tracker.Update(one, nil))
		require.Equal(t, c.want, tracker.Of("b"), "at %d", c.at)
	}
	w.now = 3600
	require.NoError(t, tracker.Update(one, nil))
	require.Equal(t, []string{"a"}, tracker.Nodes())
	require.Equal(t, "notice: deleting gone node 'b', not a cluster member anymore.", w.events[len(w.events)-1])

	require.NoError(t, tracker.Update(both, nil))
	require.True(t, tracker.Online("b"), "it may come back")
}

func TestNodesInOrder(t *testing.T) {
	w := &world{}
	initial := map[string]ha.NodeState{
		"n3": ha.NodeOnline, "n1": ha.NodeOnline, "n2": ha.NodeMaintenance, "n4": ha.NodeFence,
	}
	tracker := w.tracker(initial)
	require.Equal(t, []string{"n1", "n2", "n3", "n4"}, tracker.Nodes())
	require.Equal(t, []string{"n1", "n3"}, tracker.OnlineNodes())

	members := map[string]nodestate.Member{}
	for _, n := range []string{"z", "y", "x", "w"} {
		members[n] = nodestate.Member{Online: true}
	}
	require.NoError(t, tracker.Update(members, nil))
	require.Equal(t, []string{
		"info: node 'w': state changed from 'unknown' => 'online'",
		"info: node 'x': state changed from 'unknown' => 'online'",
		"info: node 'y': state changed from 'unknown' => 'online'",
		"info: node 'z': state changed from 'unknown' => 'online'",
		"info: node 'n1': state changed from 'online' => 'unknown'",
		"info: node 'n2': state changed from 'maintenance' => 'unknown'",
		"info: node 'n3': state changed from 'online' => 'unknown'",
	}, w.events)
	require.Equal(t, ha.NodeOnline, initial["n1"], "the states before stay as they are")
}

func TestStateThatDoesNotExist(t *testing.T) {
	for _, online := range []bool{true, false} {
		w := &world{}
		tracker := w.tracker(map[string]ha.NodeState{"a": ha.NodeUnknown, "b": "bogus", "c": ha.NodeUnknown})
		members := map[string]nodestate.Member{"a": {Online: true}, "b": {Online: online}, "c": {Online: true}}
		require.EqualError(t, tracker.Update(members, nil), "detected unknown node state 'bogus' of node 'b'")
		require.Equal(t, ha.NodeState("bogus"), tracker.Of("b"))
		require.True(t, tracker.Online("a") && tracker.Online("c"), "the others are nodes as ever")
	}
}

func TestTrackerTakesOverWhenNodesWereSeen(t *testing.T) {
	tracker := nodestate.NewTracker(nodestate.LastSeen{"node2": 40})
	require.True(t, tracker.CheckFenceDelay("node2", 100), "for 60 seconds")
	require.False(t, tracker.CheckFenceDelay("node3", 100), "nobody has seen it")
}

func TestLastSeen(t *testing.T) {
	s := nodestate.LastSeen{}
	s.Update(map[string]nodestate.Member{"node1": {Online: true}, "node2": {}}, 10)
	require.Equal(t, nodestate.LastSeen{"node1": 10, "node2": 10}, s, "a node counts from its first observation")
	s.Update(map[string]nodestate.Member{"node1": {}, "node2": {}, "node3": {Online: true}}, 20)
	require.Equal(t, nodestate.LastSeen{"node1": 10, "node2": 10, "node3": 20}, s)
	s.Update(map[string]nodestate.Member{"node1": {Online: true}}, 30)
	require.Equal(t, nodestate.LastSeen{"node1": 30, "node2": 10, "node3": 20}, s, "a deleted node may still have to be fenced")
	s.Update(map[string]nodestate.Member{"node1": {}}, 20+nodestate.ForgetDelay)
	require.Equal(t, nodestate.LastSeen{"node1": 30}, s, "it is forgotten later")
}
