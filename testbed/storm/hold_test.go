package storm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// No invariant covers this reset, because the node has a fault of its own.
func TestDisarmedPairIsNotReset(t *testing.T) {
	t.Parallel()
	r, err := Run(savedScenarios(t)["start-alone-leaves-a-disarmed-pair-unarmed"])
	require.NoError(t, err)
	require.Contains(t, r.Log(), "node1/lrm: warning this node has no quorum")
	require.NotContains(t, r.Log(), "goes off")
}
