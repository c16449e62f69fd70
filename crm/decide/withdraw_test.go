package decide

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// inheritedFencing returns the first inputs of a master that finds node3 in state fence, although it is a member.
func inheritedFencing() *Inputs {
	in := cluster(map[ha.SID]*ha.ServiceStatus{
		"vm:1": {State: ha.Fence, Node: "node3", UID: "a", Guarded: true},
		"vm:2": {State: ha.Fence, Node: "node3", UID: "b", Guarded: true},
	})
	in.Status.NodeStatus["node3"] = ha.NodeFence
	in.Services["vm:2"] = configured("node3", ha.RequestStopped)
	return in
}

func announceReset(in *Inputs) {
	in.Nodes.LRMs["node3"].Answer.Fence = ha.FenceAck{Command: "a", ResetIn: 70}
}

func requireStillFencing(t *testing.T, plan *Plan) {
	t.Helper()
	require.Equal(t, ha.NodeFence, plan.Status.NodeStatus["node3"])
	require.Equal(t, ha.Fence, plan.Status.ServiceStatus["vm:1"].State)
	require.Equal(t, []fence.Request{{Node: "node3", Goal: fence.GoalAgentLock}}, plan.Fencing)
}

func TestInheritedFencingOfARunningNodeIsWithdrawn(t *testing.T) {
	in := inheritedFencing()
	plan := mustDecide(t, in, &Facts{})
	requireStillFencing(t, plan)

	in.Status, in.Memory = plan.Status, plan.Memory
	in.Memory.Established = true
	announceReset(in)
	plan = mustDecide(t, in, &Facts{})
	require.Equal(t, ha.NodeOnline, plan.Status.NodeStatus["node3"])
	require.Equal(t, ha.Started, plan.Status.ServiceStatus["vm:1"].State)
	require.Equal(t, "node3", plan.Status.ServiceStatus["vm:1"].Node)
	require.Equal(t, ha.RequestStop, plan.Status.ServiceStatus["vm:2"].State)
	require.Empty(t, plan.Fencing)
	require.Empty(t, plan.Memory.InheritedFencings)
	require.Contains(t, in.Memory.InheritedFencings, "node3", "a round changes no input")
}

func TestOtherFencingsAreNotWithdrawn(t *testing.T) {
	for name, change := range map[string]func(*Inputs){
		"this master has begun it": func(in *Inputs) { in.Memory.Established = true },
		"the node is offline":      func(in *Inputs) { delete(in.Nodes.Members, "node3") },
		"its guests are gone":      func(in *Inputs) { in.Nodes.LRMs["node3"].Answer.Fence.ResetIn = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			in := inheritedFencing()
			announceReset(in)
			change(in)
			requireStillFencing(t, mustDecide(t, in, &Facts{}))
		})
	}
}
