package decide

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

func mustDecide(t *testing.T, in *Inputs, reader Reader) *Plan {
	t.Helper()
	plan, err := Round(in, reader)
	require.NoError(t, err)
	return plan
}

// lostNode returns a cluster in which node3 is lost with two started services.
func lostNode(isProtected bool) (*Inputs, *Facts) {
	in := cluster(map[ha.SID]*ha.ServiceStatus{
		"vm:1": {State: ha.Started, Node: "node3", UID: "a", Guarded: isProtected},
		"vm:2": {State: ha.Started, Node: "node3", UID: "b", Guarded: isProtected},
	})
	leave(in, "node3")
	return in, &Facts{Lost: map[string]bool{"node3": true}, LRMs: in.Nodes.LRMs}
}

// answering returns an executor that gives every fencing request the same outcome.
func answering(outcome fence.Outcome) func(*Plan) Results {
	return func(plan *Plan) (results Results) {
		for _, request := range plan.Fencing {
			results.Add(request, outcome)
		}
		return results
	}
}

func TestServicesAreRecoveredOnlyAfterTheirNodeIsFenced(t *testing.T) {
	in, facts := lostNode(true)
	plan := mustDecide(t, in, &Facts{})
	require.Equal(t, []fence.Request{{Node: "node3", Goal: fence.GoalLost}}, plan.Fencing)
	require.Equal(t, ha.Started, plan.Status.ServiceStatus["vm:1"].State)

	plan = mustDecide(t, in, facts)
	require.Equal(t, []fence.Request{{Node: "node3", Goal: fence.GoalAgentLock, Began: true}}, plan.Fencing)
	require.Equal(t, ha.NodeFence, plan.Status.NodeStatus["node3"])
	require.Equal(t, ha.Fence, plan.Status.ServiceStatus["vm:1"].State)
	require.Empty(t, steals(plan.Effects))

	plan = mustDecide(t, in.FollowUp(plan, answering(fence.Confirmed)(plan)), facts)
	require.Empty(t, plan.Fencing)
	require.Equal(t, ha.NodeUnknown, plan.Status.NodeStatus["node3"])
	require.Equal(t, []string{"vm:1 to node1", "vm:2 to node2"}, steals(plan.Effects))
}

func TestRecovery(t *testing.T) {
	t.Run("without self fencing only a power off allows recovery", func(t *testing.T) {
		for name, risk := range map[string]string{"no watchdog": "", "split-brain risk": "two_node"} {
			in, facts := lostNode(risk != "")
			in.SplitBrainRisk = risk
			require.Equal(t, []fence.Request{{Node: "node3", Goal: fence.GoalPowerOff}}, mustDecide(t, in, facts).Fencing, name)
			for outcome, want := range map[fence.Outcome]struct {
				node    string
				waiting int
			}{fence.Pending: {"node3", 0}, fence.Failed: {"node3", 2}, fence.Confirmed: {"node1", 0}} {
				plan, _, err := Run(in, facts, answering(outcome))
				require.NoError(t, err)
				require.Equal(t, ha.Started, plan.Status.ServiceStatus["vm:1"].State, name)
				require.Equal(t, want.node, plan.Status.ServiceStatus["vm:1"].Node, name)
				require.Len(t, plan.Status.Proofs.Waiting, want.waiting, name)
			}
		}
	})

	t.Run("failed recovery leaves its node to another service", func(t *testing.T) {
		in, facts := lostNode(true)
		leave(in, "node2")
		rules, problems := hacfg.ParseRules("rules.cfg", []byte("resource-affinity: apart\n\tresources vm:1,vm:2\n\taffinity negative\n"))
		require.Empty(t, problems)
		in.Rules = placement.Compile(rules, &hacfg.Groups{}, in.Services, nodes)

		var applied []Effect
		plan, _, err := Run(in, facts, func(plan *Plan) Results {
			results := answering(fence.Confirmed)(plan)
			results.Failed = plan.Apply(func(effect Effect) error {
				if steal, ok := effect.(Steal); ok && steal.SID == "vm:1" {
					return errors.New("no such file")
				}
				applied = append(applied, effect)
				return nil
			})
			return results
		})
		require.NoError(t, err)
		require.Equal(t, []string{"vm:2 to node1"}, steals(applied))
		require.Equal(t, ha.Recovery, plan.Status.ServiceStatus["vm:1"].State)
		require.Equal(t, "node3", plan.Status.ServiceStatus["vm:1"].Node)
		require.Contains(t, logged(applied), "err: recovering service 'vm:1' from fenced node 'node3' failed: no such file")
		require.NotContains(t, applied, Change{SID: "vm:1", From: ha.Recovery, To: ha.Started})
	})

	t.Run("failed stop keeps its command", func(t *testing.T) {
		in := cluster(map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Started, Node: "node1", UID: "a"}})
		in.Commands = "stop vm:1 30"
		plan := mustDecide(t, in, &Facts{})
		require.Len(t, plan.Apply(func(Effect) error { return errors.ErrUnsupported }), 1)
		plan.AssignUIDs(func(ha.ServiceState) string { return "b" })
		require.Equal(t, &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: "a", Cmd: []string{"stop", "30"}}, plan.Status.ServiceStatus["vm:1"])
	})

	// The guest may have reached the target of its migration, so the fencing of that node must have been about it too.
	t.Run("service that arrives on a fenced node needs another fencing", func(t *testing.T) {
		in, facts := lostNode(true)
		leave(in, "node2")
		facts.Lost["node2"] = true
		in.Status.ServiceStatus["vm:3"] = &ha.ServiceStatus{State: ha.Migrate, Node: "node2", Target: "node3", UID: "c", Guarded: true}
		in.Services["vm:3"] = configured("node2", ha.RequestStarted)

		plan, trace, err := Run(in, facts, answering(fence.Confirmed))
		require.NoError(t, err)
		require.Equal(t, map[string]int{"node2": 1, "node3": 2}, Merged(trace.FollowUps...).Fenced)
		require.Equal(t, "node1", plan.Status.ServiceStatus["vm:3"].Node)
	})
}
