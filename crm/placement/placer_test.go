package placement

import (
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/feasible"
	"pveha/crm/internal/capacity"
	"pveha/crm/nodestate"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// compile compiles the text of a rules.cfg for the placement.
func compile(t testing.TB, text string, nodes ...string) *rules.Compiled {
	t.Helper()
	r, problems := hacfg.ParseRules("rules.cfg", []byte(text))
	require.Empty(t, problems)
	require.Empty(t, rules.Transform(r, nodes), "the rules of a test have no conflicts")
	return rules.Compile(r, nodes)
}

// placing returns a placer whose LRMs are never silent, and whose guests run anywhere and have failback.
// warned receives its complaints.
func placing(rs *rules.Compiled, u usage.Usage, services map[ha.SID]*ha.ServiceStatus, warned func(ha.Entry)) *Placer {
	status := &ha.ManagerStatus{ServiceStatus: services}
	return &Placer{Usage: u, noneClosed: true, Cluster: Cluster{
		Nodes:  &nodestate.View{},
		Status: status, Rules: &Rules{Compiled: rs}, Budget: capacity.NewBudget(status, ha.MaxStatusSize),
		Config: func(ha.SID) (ha.ServiceConfig, bool) { return ha.ServiceConfig{Failback: true}, true },
		Fit:    func(feasible.Question) Fit { return Fit{} },
		Warn: func(_ ha.Level, sid ha.SID, format string, args ...any) {
			warned(ha.Entry{SID: sid, Text: fmt.Sprintf(format, args...)})
		},
	}}
}

// A service that prefers node1 moves as nodes join and leave. The steps come
// from the Perl stack's own test of its placement.
func TestPlacementFollowsTheNodesThatComeAndGo(t *testing.T) {
	const sid = "vm:111"
	s := &ha.ServiceStatus{State: ha.Started, Node: "node1"}
	rs := compile(t, "node-affinity: prefer_node1\n\tresources vm:111\n\tnodes node1\n", "node1", "node2", "node3")
	placed := placing(rs, nil, map[ha.SID]*ha.ServiceStatus{sid: s}, nil)
	for i, step := range []struct {
		online []string
		pref   Preference
		want   string
	}{
		{[]string{"node1", "node2", "node3"}, Stay, "node1"},
		{[]string{"node1", "node2", "node3"}, Another, "node1"},
		{[]string{"node2", "node3"}, Stay, "node2"},
		{[]string{"node2", "node3"}, Another, "node3"},
		{[]string{"node2", "node3"}, Another, "node2"},
		{[]string{"node3"}, Stay, "node3"},
		{[]string{"node3"}, Another, "node3"},
		{[]string{"node1", "node3"}, Stay, "node1"},
		{[]string{"node1", "node2", "node3"}, Stay, "node1"},
		{[]string{"node1", "node2", "node3"}, Another, "node1"},
	} {
		placed.Usage = usage.NewBasic(step.online)
		s.Node = placed.Choose(sid, step.pref).Node
		require.Equalf(t, step.want, s.Node, "step %d", i+1)
	}
}

const (
	preferNode1  = "node-affinity: nodes\n\tresources vm:1\n\tnodes node1\n\n"
	onlyNode1    = "node-affinity: nodes\n\tresources vm:1\n\tnodes node1\n\tstrict 1\n\n"
	onlyNode12   = "node-affinity: nodes\n\tresources vm:1\n\tnodes node1,node2\n\tstrict 1\n\n"
	oneThenTwo   = "node-affinity: nodes\n\tresources vm:1\n\tnodes node1:2,node2:1\n\tstrict 1\n\n"
	withVM2      = "resource-affinity: together\n\tresources vm:1,vm:2,vm:3,vm:4\n\taffinity positive\n\n"
	apartFromVM2 = "resource-affinity: apart\n\tresources vm:1,vm:2\n\taffinity negative\n\n"
)

// started, moving and failed return the status of a service.
func started(node string) *ha.ServiceStatus { return &ha.ServiceStatus{State: ha.Started, Node: node} }

func moving(from, to string) *ha.ServiceStatus {
	return &ha.ServiceStatus{State: ha.Migrate, Node: from, Target: to}
}

func failed(on ...string) *ha.ServiceStatus {
	return &ha.ServiceStatus{State: ha.Started, Node: on[len(on)-1], FailedNodes: on}
}

func fromMaintenance(node, home string) *ha.ServiceStatus {
	return &ha.ServiceStatus{State: ha.Started, Node: node, MaintenanceNode: home}
}

func TestPlacement(t *testing.T) {
	all := []string{"node1", "node2", "node3"}
	type others = map[ha.SID]*ha.ServiceStatus
	for name, test := range map[string]struct {
		rules      string
		online     []string // nil: all three
		service    *ha.ServiceStatus
		others     others
		noFailback bool
		pref       Preference
		want       string // "": nowhere
	}{
		"stays although other nodes are emptier": {
			service: started("node1"), others: others{"vm:8": started("node1"), "vm:9": started("node1")}, want: "node1",
		},
		"leaves for a node with a better score only when asked to": {
			service: started("node1"), others: others{"vm:8": started("node1"), "vm:9": started("node2")}, pref: Best, want: "node3",
		},
		"equals are taken by name, the current node has no bonus": {
			service: &ha.ServiceStatus{State: ha.RequestStart, Node: "node3"}, pref: Best, want: "node1",
		},
		"its own load counts against the current node": {
			service: started("node1"), pref: Best, want: "node2",
		},
		"a service that moves counts on both its nodes": {
			service: started("node3"), others: others{"vm:8": moving("node1", "node2")}, pref: Best, want: "node1",
		},
		"nowhere without a node online": {online: []string{}, service: started("node1")},

		"a strict rule keeps it off the others, to the last": {
			rules: onlyNode1, online: []string{"node2", "node3"}, service: started("node1"),
		},
		"a rule that is not strict lets others do meanwhile": {
			rules: preferNode1, online: []string{"node2", "node3"}, service: started("node1"), pref: Best, want: "node2",
		},
		"the highest priority that is online counts": {
			rules: oneThenTwo, online: []string{"node2", "node3"}, service: started("node1"), pref: Best, want: "node2",
		},

		"goes back to the preferred node": {rules: oneThenTwo, service: started("node2"), want: "node1"},
		"without failback it stays on any allowed node": {
			rules: oneThenTwo, service: started("node2"), noFailback: true, want: "node2",
		},
		"without failback it still leaves a node that is not allowed": {
			rules: oneThenTwo, service: started("node3"), noFailback: true, want: "node1",
		},
		"without failback it still leaves a service to be kept apart from": {
			rules: apartFromVM2, service: started("node1"), others: others{"vm:2": started("node1")}, noFailback: true, want: "node2",
		},
		"without failback it does not follow the services it belongs to": {
			rules: withVM2, service: started("node1"), others: others{"vm:2": started("node2"), "vm:3": started("node2")}, noFailback: true, want: "node1",
		},
		"without failback it stays beside one it belongs to, whatever else is there": {
			rules:   "resource-affinity: pair\n\tresources vm:1,vm:3\n\taffinity positive\n\n" + apartFromVM2,
			service: started("node1"), others: others{"vm:2": started("node1"), "vm:3": started("node1")}, noFailback: true, want: "node1",
		},
		"failback does not matter when the best node is asked for": {
			rules: oneThenTwo, service: started("node2"), noFailback: true, pref: Best, want: "node1",
		},
		"failback does not matter after a failed start": {
			service: failed("node1"), noFailback: true, pref: Another, want: "node2",
		},

		"goes home after maintenance, whatever the scores": {
			service: fromMaintenance("node1", "node3"), others: others{"vm:8": started("node3"), "vm:9": started("node3")}, want: "node3",
		},
		"goes home when the best node is asked for, too": {
			service: fromMaintenance("node1", "node3"), others: others{"vm:8": started("node3")}, pref: Best, want: "node3",
		},
		"does not go home while its node is in maintenance": {
			online: []string{"node1", "node2"}, service: fromMaintenance("node1", "node3"), want: "node1",
		},
		"does not go home where a rule does not want it": {
			rules: onlyNode12, service: fromMaintenance("node2", "node3"), want: "node2",
		},
		"does not go home where it failed": {
			service: &ha.ServiceStatus{State: ha.Started, Node: "node2", MaintenanceNode: "node1", FailedNodes: []string{"node1", "node2"}},
			pref:    Another, want: "node3",
		},
		"without failback it does not go home": {
			service: fromMaintenance("node1", "node3"), noFailback: true, want: "node1",
		},

		"another is the best on which it has not failed": {
			service: failed("node1"), others: others{"vm:8": started("node2")}, pref: Another, want: "node3",
		},
		"another is found with the node before last tried twice": {
			service: failed("node1", "node1", "node2"), pref: Another, want: "node3",
		},
		"another is nowhere when all were tried": {
			service: failed("node3", "node1", "node2"), pref: Another,
		},
		"another of a strict rule is nowhere when its nodes were tried": {
			rules: onlyNode1, service: failed("node1"), pref: Another,
		},

		"stays with those it belongs to": {
			rules: withVM2, service: started("node1"), others: others{"vm:2": started("node1"), "vm:3": started("node2")}, want: "node1",
		},
		"goes where most of those it belongs to are": {
			rules: withVM2, service: started("node1"),
			others: others{"vm:2": started("node1"), "vm:3": started("node3"), "vm:4": started("node3")}, want: "node3",
		},
		"goes to the first by name where equally many are": {
			rules: withVM2, service: started("node2"), others: others{"vm:2": started("node3"), "vm:3": started("node1")}, want: "node1",
		},
		"goes where those it belongs to are going, not where they come from": {
			rules: withVM2, service: started("node1"), others: others{"vm:2": moving("node1", "node3")}, want: "node3",
		},
		"those it belongs to do not matter where it may not be": {
			rules: onlyNode1 + withVM2, service: started("node1"), others: others{"vm:2": started("node3")}, want: "node1",
		},
		"those it belongs to do not matter while stopped": {
			rules: withVM2, service: started("node1"), others: others{"vm:2": {State: ha.Stopped, Node: "node3"}}, want: "node1",
		},
		"those it belongs to do not matter on a node that is not online": {
			rules: withVM2, online: []string{"node1", "node2"}, service: started("node1"), others: others{"vm:2": started("node3")}, want: "node1",
		},
		"one that is not managed has no place": {
			rules: withVM2, service: started("node3"), want: "node3",
		},

		"leaves the node of a service to be kept apart from": {
			rules: apartFromVM2, service: started("node1"), others: others{"vm:2": started("node1")}, want: "node2",
		},
		"keeps off the target of a service to be kept apart from as well": {
			rules: apartFromVM2, service: started("node2"), others: others{"vm:2": moving("node1", "node2")}, want: "node3",
		},
		"nowhere when every node has a service to be kept apart from": {
			rules: apartFromVM2, online: []string{"node1"}, service: started("node1"), others: others{"vm:2": started("node1")},
		},
		"does not go home to a service to be kept apart from": {
			rules: apartFromVM2, service: fromMaintenance("node1", "node3"), others: others{"vm:2": started("node3")}, want: "node1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			online := test.online
			if online == nil {
				online = all
			}
			services := map[ha.SID]*ha.ServiceStatus{"vm:1": test.service}
			maps.Copy(services, test.others)
			r := placing(compile(t, test.rules, all...), usage.NewBasic(online), services, func(e ha.Entry) { t.Error(e.Text) })
			for sid, s := range services {
				require.NoError(t, r.Usage.Add(sid, usage.PlacementOf(s, r.Usage.Contains)))
			}
			r.Config = func(ha.SID) (ha.ServiceConfig, bool) { return ha.ServiceConfig{Failback: !test.noFailback}, true }
			require.Equal(t, test.want, r.Choose("vm:1", test.pref).Node)
		})
	}
}

// After a failed start, the nodes are tried in turn: the next one is the node
// after the current one in the order of the scores. This also works if the
// current node is excluded because it was already tried.
func TestAnotherNodeIsTheNextBehindTheCurrent(t *testing.T) {
	s := &ha.ServiceStatus{State: ha.Started, Node: "node2"} // not marked as failed there
	all := []string{"node1", "node2", "node3"}
	placed := placing(compile(t, "", all...), usage.NewBasic(all), map[ha.SID]*ha.ServiceStatus{"vm:1": s}, nil)
	var visited []string
	for range 4 {
		s.Node = placed.Choose("vm:1", Another).Node
		visited = append(visited, s.Node)
	}
	require.Equal(t, []string{"node3", "node1", "node2", "node3"}, visited)
}

// Without figures for the service, no node can be scored. The error is logged,
// and the first node by name is used.
func TestPlacementWithoutScoresGoesByName(t *testing.T) {
	sizes := map[string]usage.NodeStats{"node1": {MaxCPU: 8, MaxMem: 1 << 30}, "node2": {MaxCPU: 8, MaxMem: 1 << 30}}
	u, err := usage.NewStatic([]string{"node1", "node2"}, sizes, nil)
	require.NoError(t, err)
	var warnings []string
	placed := placing(compile(t, "", "node1", "node2"), u, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node2")},
		func(e ha.Entry) { warnings = append(warnings, string(e.SID)+": "+e.Text) })
	require.Equal(t, "node1", placed.Choose("vm:1", Best).Node)
	require.Equal(t, []string{"vm:1: unable to score nodes according to static usage for service 'vm:1' - " +
		"did not get static service usage information for 'vm:1'"}, warnings)

	warnings = nil
	require.Equal(t, "node2", placed.Choose("vm:1", Stay).Node)
	require.Empty(t, warnings, "a service that stays needs no score")
}
