package commands

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
)

func TestPredictionsStateTheirConclusions(t *testing.T) {
	loss := func(node string, kind whatif.Kind) *whatif.Report {
		return &whatif.Report{Event: whatif.Failure, Failed: []string{node}, Quorate: true, Problems: []whatif.Problem{{Kind: kind, SID: "vm:100"}}}
	}
	data, err := json.Marshal(newEachReport([]*whatif.Report{loss("node1", whatif.Unsure), loss("node2", whatif.NoNode)}))
	require.NoError(t, err)
	for _, want := range []string{
		`"survives":false,"summary":"The cluster would not survive the loss of node2. Not checked: whether vm:100 would start."`,
		`"fatal":false}],"survived":true,"summary":"If node1 failed now, no problem is known.","unchecked":"whether vm:100 would start"}`,
		`"fatal":true}],"survived":false,"summary":"If node2 failed now, there would be problems."}`,
	} {
		require.Contains(t, string(data), want)
	}
}
