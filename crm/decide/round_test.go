package decide

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

var nodes = []string{"node1", "node2", "node3"}

func configured(node string, state ha.RequestState) ha.ServiceConfig {
	return ha.ServiceConfig{Node: node, State: state, Failback: true, MaxRelocate: ha.DefaultMaxRelocate}
}

// cluster returns the inputs for three healthy nodes with services that are wanted started.
func cluster(services map[ha.SID]*ha.ServiceStatus) *Inputs {
	in := &Inputs{
		Status: &ha.ManagerStatus{ServiceStatus: services, Proofs: &ha.Proofs{}}, Now: 1000, Nodes: &nodestate.View{},
		Scheduling: placement.DefaultScheduling(), Rules: placement.Compile(&hacfg.Rules{}, &hacfg.Groups{}, nil, nodes),
	}
	for _, node := range nodes {
		lazymap.Set(&in.Status.NodeStatus, node, ha.NodeOnline)
		lazymap.Set(&in.Nodes.Members, node, nodestate.Member{Online: true})
		lazymap.Set(&in.Nodes.LRMs, node, &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive})
		lazymap.Set(&in.Nodes.Modes, node, ha.ModeActive)
		lazymap.Set(&in.Nodes.Heard, node, true)
	}
	for sid, s := range services {
		lazymap.Set(&in.Services, sid, configured(s.Node, ha.RequestStarted))
	}
	return in
}

func leave(in *Inputs, node string) {
	in.Status.NodeStatus[node], in.Nodes.Members[node] = ha.NodeUnknown, nodestate.Member{}
}

func logged(effects []Effect) (lines []string) {
	for _, effect := range effects {
		switch e := effect.(type) {
		case Log:
			lines = append(lines, fmt.Sprintf("%s: %s", e.Level, e.Text))
		case RepeatedLog:
			lines = append(lines, fmt.Sprintf("%s: %s", e.Level, e.Text))
		}
	}
	return lines
}

func steals(effects []Effect) (moves []string) {
	for _, effect := range effects {
		if e, steals := effect.(Steal); steals {
			moves = append(moves, fmt.Sprintf("%s to %s", e.SID, e.To))
		}
	}
	return moves
}

// randomCluster has services in any state, with any result, on nodes that may be away.
func randomCluster(random *rand.Rand) *Inputs {
	node := func() string { return nodes[random.IntN(len(nodes))] }
	services := map[ha.SID]*ha.ServiceStatus{}
	for i := range 8 {
		s := &ha.ServiceStatus{State: ha.ServiceStates[random.IntN(len(ha.ServiceStates))], Node: node(), UID: fmt.Sprint(i), Guarded: random.IntN(4) > 0}
		if s.State == ha.Migrate || s.State == ha.Relocate || s.State == ha.RequestStartBalance {
			s.Target = node()
		}
		services[ha.SID(fmt.Sprint("vm:", i))] = s
	}
	in := cluster(services)
	for i := range 8 {
		lrm := in.Nodes.LRMs[services[ha.SID(fmt.Sprint("vm:", i))].Node]
		lrm.Guests = map[ha.SID]ha.Presence{}
		if random.IntN(2) == 0 {
			lazymap.Set(&lrm.Results, fmt.Sprint(i), ha.Result{ExitCode: ha.ExitCode(random.IntN(2))})
		}
	}
	in.Nodes.Results = nodestate.Results(in.Nodes.LRMs)
	leave(in, node())
	leave(in, node())
	in.Commands = []string{"", "stop vm:1 0", "migrate vm:2 node1", "disarm-ha freeze"}[random.IntN(4)]
	return in
}

// randomExecutor executes plans with random results, and keeps track of where the configurations really are.
type randomExecutor struct {
	random   *rand.Rand
	stolen   map[ha.SID]string
	failed   map[ha.SID]bool
	requests []fence.Request
	uids     int
}

func (x *randomExecutor) apply(effect Effect) error {
	switch e := effect.(type) {
	case Steal:
		if x.random.IntN(4) == 0 {
			lazymap.Set(&x.failed, e.SID, true)
			return errors.ErrUnsupported
		}
		lazymap.Set(&x.stolen, e.SID, e.To)
	case RequestStop:
		if x.random.IntN(4) == 0 {
			return errors.ErrUnsupported
		}
	}
	return nil
}

func (x *randomExecutor) execute(plan *Plan) Results {
	results := Results{Failed: plan.Apply(x.apply)}
	plan.AssignUIDs(func(ha.ServiceState) string {
		x.uids++
		return fmt.Sprint("new-", x.uids)
	})
	for _, request := range plan.Fencing {
		x.requests = append(x.requests, request)
		results.Add(request, fence.Outcome(x.random.IntN(3)))
	}
	return results
}

func randomFacts(in *Inputs, random *rand.Rand) *Facts {
	facts := &Facts{Releases: &Releases{}, LRMs: in.Nodes.LRMs}
	for _, node := range nodes {
		lazymap.Set(&facts.Lost, node, random.IntN(4) > 0)
	}
	return facts
}

func TestRoundResult(t *testing.T) {
	t.Run("round is a function of its inputs", func(t *testing.T) {
		followUps := 0
		for seed := range uint64(200) {
			random := rand.New(rand.NewPCG(seed, 0))
			in := randomCluster(random)
			facts := randomFacts(in, random)
			executor := &randomExecutor{random: random}
			for {
				status := in.Status.Clone()
				services := maps.Clone(in.Services)
				plan := mustDecide(t, in, facts)
				require.Equal(t, plan, mustDecide(t, in, facts), seed)
				results := executor.execute(plan)
				require.Equal(t, status, in.Status, seed)
				require.Equal(t, services, in.Services, seed)
				if results.empty() {
					break
				}
				in = in.FollowUp(plan, results)
				followUps++
			}
		}
		require.Greater(t, followUps, 100)
	})

	t.Run("status agrees with what was executed", func(t *testing.T) {
		failures := 0
		for seed := range uint64(1000) {
			random := rand.New(rand.NewPCG(seed, 1))
			in := randomCluster(random)
			executor := &randomExecutor{random: random}
			plan, _, err := Run(in, randomFacts(in, random), executor.execute)
			require.NoError(t, err, seed)
			for sid, s := range plan.Status.ServiceStatus {
				require.NotEmpty(t, s.UID, seed)
				if executor.failed[sid] || executor.stolen[sid] != "" {
					require.Equal(t, cmp.Or(executor.stolen[sid], in.Services[sid].Node), s.Node, seed)
				}
			}
			for i, request := range executor.requests {
				if !request.Began {
					require.NotContains(t, executor.requests[:i], request, seed)
				}
			}
			failures += len(executor.failed)
		}
		require.Greater(t, failures, 100)
	})

	// A node in maintenance that returns is in state online for one round.
	t.Run("guest returns only to a node that has left maintenance", func(t *testing.T) {
		for mode, want := range map[ha.LRMMode]ha.ServiceState{ha.ModeActive: ha.Migrate, ha.ModeMaintenance: ha.Started} {
			in := cluster(map[ha.SID]*ha.ServiceStatus{
				"vm:1": {State: ha.Started, Node: "node1", UID: "a", Running: true, MaintenanceNode: "node2"},
			})
			in.Nodes.Modes["node2"] = mode
			require.Equal(t, want, mustDecide(t, in, &Facts{}).Status.ServiceStatus["vm:1"].State, mode)
		}
	})
}

func TestNeedsEarlyRound(t *testing.T) {
	for name, c := range map[string]struct {
		node     ha.NodeState
		cluster  *ha.Cluster
		disarmed bool
		want     bool
	}{
		"steady cluster":       {node: ha.NodeOnline},
		"node is offline":      {node: ha.NodeUnknown},
		"node is being fenced": {node: ha.NodeFence, want: true},
		"guests are stopping":  {cluster: &ha.Cluster{Phase: ha.ClusterStopping}, want: true},
		"disarm is pending":    {cluster: &ha.Cluster{Phase: ha.ClusterOff}, want: true},
		"cluster is shut down": {cluster: &ha.Cluster{Phase: ha.ClusterOff}, disarmed: true},
		"cluster is starting":  {cluster: &ha.Cluster{Phase: ha.ClusterWaiting}, disarmed: true, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"node1": c.node}, Proofs: &ha.Proofs{Cluster: c.cluster}}
			require.Equal(t, c.want, NeedsEarlyRound(status, Memory{Disarmed: c.disarmed}))
		})
	}
}
