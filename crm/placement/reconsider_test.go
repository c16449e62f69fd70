package placement

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

func TestChoiceAfterFailedMoves(t *testing.T) {
	const preferB = "node-affinity: nodes\n\tresources vm:1\n\tnodes b\n\n"
	for name, c := range map[string]struct{ online, rules, failed, noReplica, want string }{
		"another node":                    {online: "b c d", failed: "b", want: "c"},
		"a third node":                    {online: "b c d", failed: "b c", want: "d"},
		"no fourth node":                  {online: "b c d e", failed: "b c d", want: "b"},
		"the fewest failures":             {online: "b c", failed: "b c b", want: "c"},
		"no node with a flaw":             {online: "b c", failed: "b", noReplica: "c", want: "b"},
		"a lower priority in maintenance": {online: "b c", rules: preferB, failed: "b", want: "c"},
		"a failback is repeated":          {online: "a b c", rules: preferB, failed: "b", want: "b"},
	} {
		s := &ha.ServiceStatus{State: ha.Started, Running: true, Node: "a", FailedMoves: map[string]ha.FailedMove{}}
		for node := range strings.FieldsSeq(c.failed) {
			s.FailedMoves[node] = ha.FailedMove{Count: s.FailedMoves[node].Count + 1}
		}
		p := placing(compile(t, c.rules, "a", "b", "c", "d", "e"), usage.NewBasic(strings.Fields(c.online)), map[ha.SID]*ha.ServiceStatus{"vm:1": s}, nil)
		require.Equal(t, "b", p.Choose("vm:1", Stay).Node, "a round of an older release has recorded no failures")
		p.Fit = func(q feasible.Question) Fit {
			return FitOf(feasible.Answer{NoReplica: q.To == c.noReplica}).WithFailures(p.Status, q)
		}
		require.Equal(t, c.want, p.Choose("vm:1", Stay).Node, name)
	}
}
