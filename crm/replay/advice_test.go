package replay

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/placement"
)

func TestMisgivingsAreRecorded(t *testing.T) {
	fits := map[feasible.Question]placement.Fit{
		{SID: "vm:1", From: "a", To: "b", Way: feasible.Migration}: {Flaw: placement.NoReplica, Misgiving: placement.Misgiving{Doubt: feasible.MayCrash}},
		{SID: "vm:1", From: "a", To: "c", Way: feasible.Migration}: {Misgiving: placement.Misgiving{Doubt: feasible.OneWay}},
		{SID: "vm:1", From: "a", To: "d", Way: feasible.Migration}: {Misgiving: placement.Misgiving{Failures: 2}},
	}
	var restored decide.Facts
	require.NoError(t, restoreAdvice(&restored, adviceText(&decide.Facts{Fits: fits})))
	require.Equal(t, fits, restored.Fits)
}
