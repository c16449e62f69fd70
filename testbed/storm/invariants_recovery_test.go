package storm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/invariants"
)

// The stop stands for any reason that keeps the guest from running on its new node.
func TestAuditFindsARecoveredGuestThatDoesNotRun(t *testing.T) {
	for _, master := range []string{"native", "perl"} {
		t.Run(master, func(t *testing.T) {
			h, err := Decode(strings.NewReader("node node1 " + master + " native\nnode node2 native native\nnode node3 native native\n" +
				"master node1\nsteady 3\nguest vm:101 node3 started\nat 100 fail node3 off\nat 400 command stop vm:101 0\nend 700"))
			require.NoError(t, err)
			simulation, err := newSimulation(h)
			require.NoError(t, err)
			r, err := simulation.play()
			require.NoError(t, err)
			require.NotNil(t, r.Violation)
			require.Equal(t, invariants.InTime, r.Violation.Invariant)
			require.Equal(t, "vm:101 has left node3, and does not run", r.Violation.Text)
		})
	}
}
