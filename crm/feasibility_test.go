package crm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/internal/ha"
	"pveha/internal/history"
)

const lacksSAN = "storage 'san' is not enabled there"

func TestFeasibilityCheck(t *testing.T) {
	t.Run("nothing is asked about a service that may stay", func(t *testing.T) {
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1"), "vm:2": started("node2")})
		f.rules, f.advisor.cannot = preferNode1, map[ha.SID][]string{"vm:1": {"node1"}, "vm:2": {"node2"}}
		require.Empty(t, f.rounds(t, m, 10), "no guest is moved only because its node seems to lack something")
		require.Empty(t, f.advisor.questions)
	})

	t.Run("failback that is held is reported once and asked about once a minute", func(t *testing.T) {
		f, m := failingBack(t)
		var remarks []string
		m.journal.cfg.Record = func(e history.Event) {
			if e.Remark != nil {
				remarks = append(remarks, e.Remark.Text)
			}
		}
		f.advisor.cannot = map[ha.SID][]string{"vm:1": {"node2"}}
		const text = "stays on node 'node1' - node 'node2' is passed over: " + lacksSAN
		require.Equal(t, []string{"info: service 'vm:1' " + text}, f.rounds(t, m, 18))
		require.Equal(t, []string{"vm:1 " + text}, remarks)
		require.Len(t, f.advisor.questions, 3)

		e, err := rationale.Explain(f, "vm:1")
		require.NoError(t, err)
		require.Equal(t, "node1", e.Choice)
		require.Contains(t, e.Because, "'node2' is passed over: "+lacksSAN)
		require.Contains(t, e.Moves, "the loss or maintenance of 'node1': to 'node3'; 'node2' is passed over: "+lacksSAN)

		f.advisor.cannot = nil
		require.Contains(t, f.rounds(t, m, 6), "info: migrate service 'vm:1' to node 'node2' (running)")
	})

	t.Run("without time to ask only a move that is needed is made", func(t *testing.T) {
		f, m := failingBack(t)
		f.advisor.spent = true
		require.Empty(t, f.rounds(t, m, 3))
		f.setMode("node1", ha.ModeMaintenance)
		f.rounds(t, m, 1)
		require.Equal(t, "node2", m.entries()["vm:1"].Target)
		require.Empty(t, f.advisor.questions)
	})

	// Whatever the rules and the needs of the guests, the preference takes a guest only where rules allow it,
	// and the cluster comes to rest.
	t.Run("preference keeps the rules and comes to rest", func(t *testing.T) {
		nodes, sids, passed := []string{"node1", "node2", "node3", "node4"}, []ha.SID{"vm:1", "vm:2", "ct:3", "vm:4", "ct:5"}, 0
		for seed := range uint64(150) {
			rnd := rand.New(rand.NewPCG(seed, 1))
			f := newFake(nodes...)
			f.advisor.cannot, f.advisor.noReplica = map[ha.SID][]string{}, map[ha.SID][]string{}
			for _, sid := range sids {
				f.guest(sid, nodes[rnd.IntN(4)], ha.RequestStarted)
				f.advisor.cannot[sid] = []string{nodes[rnd.IntN(4)], nodes[rnd.IntN(4)]}
				f.advisor.noReplica[sid] = []string{nodes[rnd.IntN(4)]}
			}
			order, strict := rnd.Perm(4), rnd.IntN(2)
			named := []string{nodes[order[0]], nodes[order[1]], nodes[order[2]]}[:2+rnd.IntN(2)]
			f.rules = fmt.Sprintf("node-affinity: home\n\tresources vm:1,vm:2\n\tnodes %s\n\tstrict %d\n\n", strings.Join(named, ","), strict) +
				fmt.Sprintf("node-affinity: ranks\n\tresources ct:5\n\tnodes node1:%d,node2:%d,node3:%d\n\n", order[0], order[1], order[2]) +
				"resource-affinity: pair\n\tresources vm:1,vm:2\n\taffinity positive\n\n" +
				"resource-affinity: apart\n\tresources ct:3,vm:4\n\taffinity negative\n"
			m, l := f.master(t), newLRMs(f)
			m.journal.cfg.Record = func(e history.Event) {
				if e.Reason != nil {
					passed += len(e.Reason.Passed)
				}
			}
			play := func() {
				for range 14 {
					f.rounds(t, m, 1)
					for _, node := range nodes {
						l.obey(node, true)
					}
				}
			}
			play()
			f.commands = "enable-node-maintenance " + f.services["vm:1"].Node
			play()
			moves := slices.Clone(l.moves)
			play()
			require.Equal(t, moves, l.moves, "seed %d", seed)
			require.Equal(t, f.services["vm:1"].Node, f.services["vm:2"].Node, "seed %d: %s%v %v", seed, f.rules, f.advisor.cannot, l.moves)
			require.NotEqual(t, f.services["ct:3"].Node, f.services["vm:4"].Node, "seed %d", seed)
			require.False(t, strict == 1 && !slices.Contains(named, f.services["vm:1"].Node), "seed %d", seed)
		}
		require.Greater(t, passed, 50)
	})
}

func TestBalancingLeavesOutTargetsThatDoNotSuit(t *testing.T) {
	f, m := uneven(t, "vm")
	var reason *history.Reason
	m.journal.cfg.Record = func(e history.Event) { reason = e.Reason }
	f.advisor.cannot = map[ha.SID][]string{"vm:1": {"node2", "node3"}, "vm:2": {"node2"}}
	f.advisor.noReplica = map[ha.SID][]string{"vm:3": {"node2", "node3"}, "vm:4": {"node2", "node3"}}
	require.Contains(t, f.rounds(t, m, 3), "info: migrate service 'vm:2' to node 'node3'")
	require.Equal(t, []history.Passed{{Node: "node2", Why: lacksSAN}}, reason.Passed)

	f, m = uneven(t, "vm")
	f.advisor.cannot = map[ha.SID][]string{"vm:1": {"node2", "node3"}}
	f.rules = "resource-affinity: all\n\tresources vm:1,vm:2,vm:3\n\taffinity positive\n"
	require.Contains(t, f.rounds(t, m, 3), "info: migrate service 'vm:4' to node 'node2'")
}
