package storm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/hactl"
	"pveha/hactl/historyquery"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/testbed/kit/sample"
)

// explained is a part of the answer of "explain --json".
type explained struct {
	Name     string             `json:"name"`
	Node     string             `json:"node"`
	Moves    []string           `json:"moves"`
	LastMove *historyquery.Move `json:"last_move"`
	Failure  struct {
		Recovered bool        `json:"recovered"`
		To        string      `json:"to"`
		Problem   whatif.Kind `json:"problem"`
	} `json:"if_node_fails"`
}

// fencedNode is a part of a node in the answer of "fence status --json".
type fencedNode struct {
	fence.Estimate
	Obstacle *whatif.Problem `json:"obstacle"`
}

func decodeAnswer[T any](t *testing.T, c *call) (answer T) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(c.out), &answer), c.out)
	return answer
}

func (c *call) fencingOf(t *testing.T, node string) fencedNode {
	t.Helper()
	nodes := decodeAnswer[struct{ Nodes []fencedNode }](t, c).Nodes
	return nodes[slices.IndexFunc(nodes, func(n fencedNode) bool { return n.Node == node })]
}

// The cluster is degraded in some way, the commands are asked about a further failure, and then that happens.
func TestExplainedFailuresHappen(t *testing.T) {
	const questionAt, failureAt, resultAt = 400, 405, 800
	outcomes := map[whatif.Kind]int{}
	for seed := range uint64(sample.Size(120)) {
		d := drawCluster(seed)
		viewer, other := d.nodes[0], d.nodes[len(d.nodes)-1]
		d.text += []string{
			"at 100 leave " + other + " off\n", "at 100 command enable-node-maintenance " + other + "\n", "at 100 command disarm-ha freeze\n",
		}[seed%3]
		a := newAsked(t, d.text+fmt.Sprintf("at %d leave %s off\nend %d\n", failureAt, viewer, resultAt+1))
		a.Scenario.Ignored = []string{"I8"} // nodes that lose their quorum are reset
		answers := map[ha.SID]*call{}
		for _, sid := range d.sids {
			answers[ha.SID(sid)] = a.manager(questionAt, viewer, "explain", "--json", sid)
		}
		fencing := a.manager(questionAt, viewer, "fence", "status", "--json")
		before, after := a.places(questionAt), a.places(resultAt)
		a.run()

		for sid, answer := range answers {
			if before[sid] != viewer {
				continue
			}
			e, node := decodeAnswer[explained](t, answer), fencing.fencingOf(t, viewer)
			require.Equal(t, after[sid], e.Failure.To, "%s\n%s", d.text, answer.out)
			require.Equal(t, after[sid] != "", e.Failure.Recovered)
			for _, move := range e.Moves {
				if strings.HasPrefix(move, "the loss") {
					require.Equal(t, after[sid] != "", strings.Contains(move, ": to '"+after[sid]+"'"), move)
				}
			}
			isHopeless := e.Failure.Problem == whatif.NoQuorum || e.Failure.Problem == whatif.Disarmed
			require.Equal(t, isHopeless, node.Obstacle != nil, "%s\n%s", d.text, fencing.out)
			require.Equal(t, isHopeless, node.Seconds == 0, "%s\n%s", d.text, fencing.out)
			outcomes[e.Failure.Problem]++
		}
	}
	t.Log(outcomes)
	for _, kind := range []whatif.Kind{"", whatif.NoQuorum, whatif.Disarmed} {
		require.Positive(t, outcomes[kind], kind)
	}
}

func TestExplainedMaintenance(t *testing.T) {
	const config = `file nodes/node2/qemu-server/102.conf "name: shop\n"` + "\n"
	for name, test := range map[string]struct{ begin, end, returns string }{
		"maintenance": {
			"command enable-node-maintenance node2", "command disable-node-maintenance node2",
			"the end of the maintenance of 'node2': back there",
		},
		"drain": {"ha-manager node1 node drain node2 --detach", "ha-manager node1 node return node2 --detach", "the return of 'node2' from its drain: back there"},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := incident{stacks: "ggg", setup: config + "at 100 " + test.begin + "\nat 300 " + test.end + "\n"}.begin(t, 0)
			a.prepare = func(env *hactl.Env, _ *hactl.Stdio) {
				env.History = &historyquery.Machine{Node: "node1", Dir: a.recordOf("node1"), Clock: env.Clock}
			}
			during, text := a.manager(290, "node1", "explain", "--json", "vm:102"), a.manager(290, "node1", "explain", "vm:102")
			afterwards := a.manager(460, "node1", "explain", "--json", "vm:102")
			a.run()

			e := decodeAnswer[explained](t, during)
			require.Equal(t, "shop", e.Name)
			require.NotNil(t, e.LastMove, during.out)
			require.Regexp(t, "^vm:102 was migrated from node2 to "+e.Node+".*, as node2 is in maintenance$", e.LastMove.Text)
			require.Contains(t, e.Moves, test.returns)
			require.Contains(t, strings.Join(strings.Fields(text.out), " "), "Why - "+e.LastMove.Text)

			e = decodeAnswer[explained](t, afterwards)
			require.Equal(t, "node2", e.Node)
			require.Contains(t, e.LastMove.Text, "to node2, which is back from maintenance")
			require.NotContains(t, e.Moves, test.returns)
		})
	}
}
