package decide

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/prefer"
	"pveha/internal/ha"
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
		Set(&in.Status.NodeStatus, node, ha.NodeOnline)
		Set(&in.Nodes.Members, node, nodestate.Member{Online: true})
		Set(&in.Nodes.LRMs, node, &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive})
		Set(&in.Nodes.Modes, node, ha.ModeActive)
		Set(&in.Nodes.Heard, node, true)
	}
	for sid, s := range services {
		Set(&in.Services, sid, configured(s.Node, ha.RequestStarted))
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

func TestAFailoverIsThreeQuestions(t *testing.T) {
	guarded := ha.ServiceStatus{State: ha.Started, Node: "node3", UID: "a", Guarded: true}
	in := cluster(map[ha.SID]*ha.ServiceStatus{"vm:1": new(guarded), "vm:2": new(guarded)})
	leave(in, "node3")
	round := func() *Plan {
		d, err := Round(in)
		require.NoError(t, err)
		return d
	}
	require.Equal(t, []Question{Lost{"node3"}}, round().Questions)

	Set(&in.Lost, "node3", true)
	d := round()
	require.Equal(t, []Question{Dead{"node3"}}, d.Questions)
	require.Equal(t, ha.NodeFence, d.Status.NodeStatus["node3"], "the caller can announce the fencing")
	require.Equal(t, ha.Fence, d.Status.ServiceStatus["vm:1"].State)

	Dead{"node3"}.Answer(in, true)
	d = round()
	require.Len(t, d.Questions, 2, "whether each guest can run on its new node")
	require.Nil(t, d.Status)
	require.Empty(t, steals(d.Effects), "nothing is done on a guess")

	for _, q := range d.Questions {
		q.Deny(in)
	}
	d = round()
	require.Empty(t, d.Questions)
	require.Equal(t, []string{"vm:1 to node1", "vm:2 to node2"}, steals(d.Effects))

	Set(&in.Failed, Attempt{SID: "vm:1"}, errors.New("no such file"))
	d, err := Settle(in, func(q Question, _ *Plan) { q.Deny(in) })
	require.NoError(t, err)
	require.Equal(t, []string{"vm:2 to node1"}, steals(d.Effects))
	require.Equal(t, ha.Recovery, d.Status.ServiceStatus["vm:1"].State)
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
		if lrm.Guests = map[ha.SID]ha.Presence{}; random.IntN(2) == 0 {
			Set(&lrm.Results, fmt.Sprint(i), ha.Result{ExitCode: ha.ExitCode(random.IntN(2))})
		}
	}
	in.Nodes.Results = nodestate.Results(in.Nodes.LRMs)
	leave(in, node())
	leave(in, node())
	in.Commands = []string{"", "stop vm:1 0", "migrate vm:2 node1", "disarm-ha freeze"}[random.IntN(4)]
	return in
}

// The daemon relies on all of this when it calls again within a round.
func TestACallChangesNoInputAndRepeatsWhatWasDone(t *testing.T) {
	calls := 0
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		in := randomCluster(random)
		status, services := in.Status.Clone(), maps.Clone(in.Services)
		var done []Effect
		var uids []string
		for more := true; more; calls++ {
			d, err := Round(in)
			require.NoError(t, err, seed)
			again, _ := Round(in)
			require.Equal(t, d, again, seed)
			require.Equal(t, status, in.Status, seed)
			require.Equal(t, services, in.Services, seed)
			require.Zero(t, in.Memory, seed)
			require.Equal(t, done, append([]Effect(nil), d.Effects[:len(done)]...), seed)
			if done, more = carryOut(in, d.Effects, len(done), random), true; len(done) < len(d.Effects) {
				continue
			}
			if d.Status != nil {
				require.GreaterOrEqual(t, len(d.commands), len(uids), seed)
				uids = d.AssignUIDs(uids, func(state ha.ServiceState) string { return string(state) })
				for i, o := range d.commands {
					require.Equal(t, string(o.state), uids[i], seed)
				}
			}
			for _, q := range d.Questions {
				answer(in, q, random)
			}
			more = d.Questions != nil
		}
	}
	require.Greater(t, calls, 800)
}

// carryOut lets some effects fail, and returns those before the first.
func carryOut(in *Inputs, effects []Effect, done int, random *rand.Rand) []Effect {
	for ; done < len(effects); done++ {
		switch e := effects[done].(type) {
		case Steal:
			if random.IntN(4) == 0 {
				Set(&in.Failed, e.Attempt, errors.ErrUnsupported)
				return append([]Effect(nil), effects[:done]...)
			}
		case RequestStop:
			if random.IntN(4) == 0 {
				Set(&in.Failed, e.Attempt, errors.ErrUnsupported)
				return append([]Effect(nil), effects[:done]...)
			}
		}
	}
	return effects
}

func answer(in *Inputs, question Question, random *rand.Rand) {
	yes := random.IntN(4) > 0
	switch q := question.(type) {
	case Lost:
		Set(&in.Lost, q.Node, yes)
	case Dead:
		q.Answer(in, yes)
	case Off:
		Set(&in.Off, q.Node, fence.Outcome(random.IntN(3)))
	case Fit:
		Set(&in.Fit, feasible.Question(q), prefer.Fit{Flaw: prefer.Flaw(random.IntN(2)) * prefer.CannotStart})
	case Release:
		in.Release = &Releases{}
	default:
		q.Deny(in)
	}
}
