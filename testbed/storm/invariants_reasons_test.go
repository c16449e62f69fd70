package storm

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/invariants"
)

// As in the saved scenario, node1 shows no reason for the guest of a node that is online but exchanges no files. Here all
// clocks agree by then, so the missing reason must fail the run.
func TestAuditFindsAMissingReasonBesideFullDisks(t *testing.T) {
	text, err := os.ReadFile("testdata/slow-clock-beside-two-full-disks.storm")
	require.NoError(t, err)
	h, err := Decode(bytes.NewReader(text))
	require.NoError(t, err)
	simulation, err := newSimulation(h)
	require.NoError(t, err)
	simulation.Loop.At(390*time.Second, func() {
		for _, n := range simulation.Nodes {
			n.Clocks.Skew = simulation.ByName["node1"].Clocks.Skew
		}
	})
	r, err := simulation.play()
	require.NoError(t, err)
	require.NotNil(t, r.Violation)
	require.Equal(t, invariants.Explained, r.Violation.Invariant, r.Log())
	require.Equal(t, "vm:101 is down (started on node3), and node1 shows no reason", r.Violation.Text)
}
