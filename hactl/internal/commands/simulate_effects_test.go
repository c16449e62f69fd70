package commands

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

func TestMaintenancePreviewNamesRestartsAndUnrelatedFaults(t *testing.T) {
	report := &whatif.Report{
		Event: whatif.Maintenance, Failed: []string{"node1"}, Quorate: true,
		Services: []whatif.Change{
			{SID: "vm:100", From: "node1", To: "node2", State: ha.Started},
			{SID: "ct:200", From: "node1", To: "node2", State: ha.Started},
			{SID: "ct:201", From: "node1", To: "node2", State: ha.Stopped},
		},
		Problems: []whatif.Problem{
			{Kind: whatif.Down, SID: "vm:101", Node: "node1"},
			{Kind: whatif.Down, SID: "vm:102", Node: "node3"},
			{Kind: whatif.Degraded, SID: "vm:100", Node: "node2"},
			{Kind: whatif.NoStorage, SID: "vm:103", Node: "node3"},
		},
	}
	prediction := newPrediction(report)
	require.Equal(t, []ha.SID{"ct:200"}, prediction.Restarted)
	require.Regexp(t, `ct:200 +node1 +node2 +started, with a restart`, reportText(report, nil))
	for _, problem := range prediction.Problems {
		require.Equal(t, problem.SID == "vm:102", problem.Unrelated, problem.SID)
	}
}
