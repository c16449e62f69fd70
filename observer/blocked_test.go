package observer

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// withFileChanged returns the recording live-1 up to a time, with each version of one file changed.
func withFileChanged(t *testing.T, until float64, file string, edit func(text string) string) []change {
	t.Helper()
	changes := slices.DeleteFunc(live(t, "live-1"), func(c change) bool { return c.T > until })
	for i, c := range changes {
		if c.File == file && c.Data != nil {
			changes[i].Data = new(edit(*c.Data))
		}
	}
	return changes
}

// In the recording, the Perl master sends ct:200 from node1 to node2 for a maintenance.
func TestKindOfUnfitNode(t *testing.T) {
	const (
		maintenanceEnds = 1795299122
		unfit           = `{"fitness":{"watchdog":{"fault":"watchdog-mux does not run"}},`
	)
	changes := withFileChanged(t, maintenanceEnds, "nodes/node2/lrm_status", func(status string) string {
		return strings.Replace(status, "{", unfit, 1)
	})
	r := newStage(t).play(changes)
	require.Equal(t, []string{"node that is unfit"}, kindsOf(r))
	require.Empty(t, r.Findings)
}

// ct:200 prefers node3, which has vm:102, and must be kept apart from that. The Perl master leaves it on node1 during the maintenance.
func TestKindOfPreferenceThatGivesWay(t *testing.T) {
	const (
		masterHasDecided = 1795299098
		rules            = "node-affinity: home\n\tresources ct:200\n\tnodes node3\n\n" +
			"resource-affinity: apart\n\tresources ct:200,vm:102\n\taffinity negative\n"
		relocates = `"state":"relocate","uid":"SQuCxd8Qug3QFeKT8K5FJw","target":"node2"`
		stays     = `"state":"started","uid":"SQuCxd8Qug3QFeKT8K5FJw","running":1`
	)
	changes := withFileChanged(t, masterHasDecided, "ha/manager_status", func(status string) string {
		return strings.Replace(status, relocates, stays, 1)
	})
	changes = append(changes, change{T: 1795299088, File: "ha/rules.cfg", Data: new(rules)})
	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Compare(a.T, b.T) })
	r := newStage(t).play(changes)
	require.Equal(t, []string{"preference that gives way"}, kindsOf(r))
	require.Empty(t, r.Findings)
}
