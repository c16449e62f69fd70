package storm

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/invariants"
)

// As in recovery-to-an-instance-that-perl-has-left, the guest already runs on the target of its recovery, which has a
// Perl LRM. Here no Perl master has left it there, so the violation must fail the run.
func TestAuditFindsAProtectedGuestWithoutAWatchdog(t *testing.T) {
	h, err := Decode(strings.NewReader("node node1 native native\nnode node2 native native\nnode node3 native perl\n" +
		"master node2\nguest vm:101 node2 started\nguest vm:102 node1 started\nat 100 fail node1 off\nend 400"))
	require.NoError(t, err)
	simulation, err := newSimulation(h)
	require.NoError(t, err)
	simulation.Loop.At(110*time.Second, func() { simulation.ByName["node3"].RunGuest("vm:102") })
	r, err := simulation.play()
	require.NoError(t, err)
	require.NotNil(t, r.Violation)
	require.Equal(t, invariants.Protected, r.Violation.Invariant)
	require.Equal(t, "vm:102 is protected in state started, and runs on node3 without a watchdog", r.Violation.Text)
}
