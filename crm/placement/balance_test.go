package placement

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

const trio = "resource-affinity: trio\n\tresources vm:101,vm:102,vm:103\n\taffinity positive\n"

// movable lets balancing move every service except the given ones.
func movable(p *Placer, but ...ha.SID) *Placer {
	p.Config = func(sid ha.SID) (ha.ServiceConfig, bool) {
		return ha.ServiceConfig{AutoRebalance: !slices.Contains(but, sid)}, true
	}
	return p
}

func TestBundlesOfServicesThatStayTogether(t *testing.T) {
	for name, test := range map[string]struct {
		rules    string
		services map[ha.SID]*ha.ServiceStatus
		pinned   []ha.SID // not to be moved for balance
		want     map[ha.SID][]ha.SID
	}{
		"of one each without rules": {
			services: map[ha.SID]*ha.ServiceStatus{"vm:101": started("node1"), "vm:102": started("node1")},
			want:     map[ha.SID][]ha.SID{"vm:101": {"vm:101"}, "vm:102": {"vm:102"}},
		},
		"by their first member": {
			rules:    "resource-affinity: pair\n\tresources vm:101,vm:102\n\taffinity positive\n",
			services: map[ha.SID]*ha.ServiceStatus{"vm:101": started("node1"), "vm:102": started("node1")},
			want:     map[ha.SID][]ha.SID{"vm:101": {"vm:101", "vm:102"}},
		},
		"without a first member that is stopped": {
			rules: trio,
			services: map[ha.SID]*ha.ServiceStatus{
				"vm:101": {State: ha.Stopped, Node: "node1"}, "vm:102": started("node1"), "vm:103": started("node1"),
			},
			want: map[ha.SID][]ha.SID{"vm:102": {"vm:102", "vm:103"}},
		},
		"without a member that is stopped": {
			rules: trio,
			services: map[ha.SID]*ha.ServiceStatus{
				"vm:101": started("node1"), "vm:102": {State: ha.Stopped, Node: "node1"}, "vm:103": started("node1"),
			},
			want: map[ha.SID][]ha.SID{"vm:101": {"vm:101", "vm:103"}},
		},
		"not while a member moves": {
			rules: trio,
			services: map[ha.SID]*ha.ServiceStatus{
				"vm:101": started("node1"), "vm:102": moving("node2", "node1"),
				"vm:103": {State: ha.Relocate, Node: "node3", Target: "node1"},
			},
			want: map[ha.SID][]ha.SID{},
		},
		"not before all are on one node": {
			rules:    trio,
			services: map[ha.SID]*ha.ServiceStatus{"vm:101": started("node1"), "vm:102": started("node2"), "vm:103": started("node3")},
			want:     map[ha.SID][]ha.SID{},
		},
		"without members that are not managed": {
			rules:    trio,
			services: map[ha.SID]*ha.ServiceStatus{"vm:101": started("node1"), "vm:103": started("node1")},
			want:     map[ha.SID][]ha.SID{"vm:101": {"vm:101", "vm:103"}},
		},
		"a stopped member may be elsewhere": {
			rules:    trio,
			services: map[ha.SID]*ha.ServiceStatus{"vm:101": started("node1"), "vm:102": {State: ha.Stopped, Node: "node3"}},
			want:     map[ha.SID][]ha.SID{"vm:101": {"vm:101"}},
		},
		"not one that must not be moved": {
			services: map[ha.SID]*ha.ServiceStatus{"vm:101": started("node1"), "vm:102": started("node1")},
			pinned:   []ha.SID{"vm:101"},
			want:     map[ha.SID][]ha.SID{"vm:102": {"vm:102"}},
		},
		"and none that belongs to it": {
			rules:    trio,
			services: map[ha.SID]*ha.ServiceStatus{"vm:101": started("node1"), "vm:102": started("node1"), "vm:103": started("node1")},
			pinned:   []ha.SID{"vm:102"},
			want:     map[ha.SID][]ha.SID{},
		},
		"unless that one is stopped": {
			rules: trio,
			services: map[ha.SID]*ha.ServiceStatus{
				"vm:101": started("node1"), "vm:102": {State: ha.Stopped, Node: "node1"}, "vm:103": started("node1"),
			},
			pinned: []ha.SID{"vm:102"},
			want:   map[ha.SID][]ha.SID{"vm:101": {"vm:101", "vm:103"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := placing(compile(t, test.rules, "node1", "node2", "node3"), nil, test.services, nil)
			require.Equal(t, test.want, movable(p, test.pinned...).bundles())
		})
	}
}

func TestCandidatesForBalancing(t *testing.T) {
	text := strings.Join([]string{
		"node-affinity: some\n\tresources vm:1,vm:2\n\tnodes node1,node2\n",
		"node-affinity: one\n\tresources vm:3\n\tnodes node1\n\tstrict 1\n",
		"resource-affinity: pair\n\tresources vm:1,vm:2\n\taffinity positive\n",
		"resource-affinity: apart\n\tresources vm:4,vm:5\n\taffinity negative\n",
	}, "\n")
	r, problems := hacfg.ParseRules("rules.cfg", []byte(text))
	require.Empty(t, problems)
	all := []string{"node1", "node2", "node3"}
	now := movable(placing(rules.Compile(r, all), usage.NewBasic(all), map[ha.SID]*ha.ServiceStatus{
		"vm:1": started("node1"), "vm:2": started("node1"), "vm:3": started("node1"),
		"vm:4": started("node1"), "vm:5": started("node2"), "vm:6": {State: ha.Stopped, Node: "node1"},
	}, nil))
	require.Equal(t, []usage.Candidate{
		{Leader: "vm:1", Resources: []ha.SID{"vm:1", "vm:2"}, Nodes: []string{"node2"}},
		// vm:3 cannot be moved to any node.
		{Leader: "vm:4", Resources: []ha.SID{"vm:4"}, Nodes: []string{"node3"}},
		{Leader: "vm:5", Resources: []ha.SID{"vm:5"}, Nodes: []string{"node3"}},
	}, now.candidates())
}

func TestBalancerKeepsThePause(t *testing.T) {
	s, all := started("node1"), []string{"node1", "node2", "node3"}
	p := movable(placing(compile(t, "", all...), usage.NewBasic(all), map[ha.SID]*ha.ServiceStatus{"vm:1": s}, nil))
	p.Now = 1000
	s.FailedMoves = map[string]ha.FailedMove{"node2": {Count: 5, Time: p.Now - firstMovePause}}
	require.Equal(t, []string{"node3"}, p.candidates()[0].Nodes)
}
