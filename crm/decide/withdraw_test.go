package decide

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// fencingOfAMember returns inputs in which node3 is in state fence, although it is a member.
func fencingOfAMember() *Inputs {
	in := cluster(map[ha.SID]*ha.ServiceStatus{
		"vm:1": {State: ha.Fence, Node: "node3", UID: "a", Guarded: true},
		"vm:2": {State: ha.Fence, Node: "node3", UID: "b", Guarded: true},
	})
	in.Status.NodeStatus["node3"] = ha.NodeFence
	in.Services["vm:2"] = configured("node3", ha.RequestStopped)
	in.Withdrawable = map[string]bool{"node3": true}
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

func TestFencingOfARunningNodeIsWithdrawn(t *testing.T) {
	in := fencingOfAMember()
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
}

func TestOtherFencingsAreNotWithdrawn(t *testing.T) {
	for name, change := range map[string]func(*Inputs){
		"a device has its order":        func(in *Inputs) { in.Withdrawable = nil },
		"the reset cannot be prevented": func(in *Inputs) { in.Nodes.LRMs["node3"].Answer.Fence.TooLate = true },
		"the node is offline":           func(in *Inputs) { delete(in.Nodes.Members, "node3") },
		"its guests are gone":           func(in *Inputs) { in.Nodes.LRMs["node3"].Answer.Fence.ResetIn = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			in := fencingOfAMember()
			announceReset(in)
			change(in)
			requireStillFencing(t, mustDecide(t, in, &Facts{}))
		})
	}
}
