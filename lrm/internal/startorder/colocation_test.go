package startorder_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/startorder"
)

// pair is a node with two services, of which the second starts after the first.
type pair struct {
	*node
	turns       *startorder.Sequencer
	queue       *queue.Queue
	first, next *ha.ServiceStatus
}

func newPair(t *testing.T, first, next ha.SID, state ha.ServiceState, together bool) pair {
	n := &node{Node: lrmtest.New()}
	n.Assign(first, state, "a")
	n.Assign(next, state, "b")
	n.Statuses[lrmtest.Elsewhere] = &ha.LRMStatus{Timestamp: n.Now()}
	file, problems := hacfg.ParsePolicies("", fmt.Appendf(nil, "order: app\n\tservices %s\n\tafter %s\n", next, first))
	require.Empty(t, problems)
	cluster := policy.Cluster{Services: n.Configs, Traits: n.Traits}
	if together { // by way of a third
		cluster.Rules, problems = hacfg.ParseRules("", fmt.Appendf(nil,
			"resource-affinity: one\n\taffinity positive\n\tresources %s,vm:9\n\nresource-affinity: two\n\taffinity positive\n\tresources %s,vm:9\n", first, next))
		require.Empty(t, problems)
	}
	n.applied = policy.Apply(file, cluster)
	queue := queue.New(nil)
	return pair{n, startorder.New(n, n.Round, queue, nil), queue, n.Manager.ServiceStatus[first], n.Manager.ServiceStatus[next]}
}

func (p pair) held() map[ha.SID]ha.SID {
	p.turns.Update()
	return p.turns.Held()
}

func TestOrderHoldsInAMove(t *testing.T) {
	for _, c := range []struct {
		first, next ha.SID
		state       ha.ServiceState
	}{{"ct:1", "ct:2", ha.Migrate}, {"vm:1", "vm:2", ha.Relocate}, {"unit:a.mount", "ip:192.0.2.1/24", ha.Relocate}} {
		source := newPair(t, c.first, c.next, c.state, false)
		source.Runs[c.first], source.Runs[c.next] = true, true
		require.Equal(t, map[ha.SID]ha.SID{c.first: c.next}, source.held())
		source.Runs[c.next] = false
		require.Empty(t, source.held())

		target := newPair(t, c.first, c.next, ha.Started, false)
		target.first.State, target.first.Node = c.state, lrmtest.Elsewhere
		require.Equal(t, map[ha.SID]ha.SID{c.next: c.first}, target.held())
	}
	live := newPair(t, "vm:1", "vm:2", ha.Migrate, false)
	live.Runs["vm:1"], live.Runs["vm:2"] = true, true
	require.Empty(t, live.held())
}

func TestPartnerIsNeededOnSameNode(t *testing.T) {
	elsewhere := func(first, next ha.SID, together bool) pair {
		p := newPair(t, first, next, ha.Started, together)
		p.first.Node, p.first.Running = lrmtest.Elsewhere, true
		return p
	}
	require.Empty(t, elsewhere("ct:1", "ct:2", false).held())

	guests := elsewhere("ct:1", "ct:2", true)
	require.NotEmpty(t, guests.held())
	guests.Time += hacfg.DefaultOrderTimeout - 1
	require.NotEmpty(t, guests.held())
	guests.Time++
	require.Empty(t, guests.held())

	units := elsewhere("unit:a.mount", "unit:b.service", true)
	for _, state := range []ha.ServiceState{ha.Started, ha.Error, ha.Stopped} {
		units.first.State = state
		units.Time += 2 * 3600
		require.NotEmpty(t, units.held(), state)
		units.first.Node = units.next.Node
	}
	units.first.State, units.Runs["unit:a.mount"] = ha.Started, true
	require.Empty(t, units.held())
}

func TestNoneLeavesOneBehindThatNeedsIt(t *testing.T) {
	p := newPair(t, "unit:a.mount", "unit:b.service", ha.Relocate, true)
	p.Runs["unit:a.mount"], p.Runs["unit:b.service"], p.first.Target = true, true, lrmtest.Elsewhere
	require.NotEmpty(t, p.held())
	p.next.State, p.next.FailedMoves = ha.Started, map[string]ha.FailedMove{lrmtest.Elsewhere: {Count: 1}}
	p.turns.Update()
	require.Equal(t, map[string]ha.Result{"a": {SID: "unit:a.mount", State: ha.Relocate, ExitCode: ha.ExitError}}, p.queue.Results())
}
