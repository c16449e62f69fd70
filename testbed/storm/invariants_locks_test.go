package storm

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// A rollback takes the agent lock from node1, as in the saved scenario. Here its LRM then hangs and its watchdog does not
// reset it, so the guests outlive the last refresh before the rollback.
func TestAuditFindsAGuestThatOutlivesARolledBackLock(t *testing.T) {
	text, err := os.ReadFile("testdata/rollback-returns-the-agent-lock-to-the-old-master.storm")
	require.NoError(t, err)
	h, err := Decode(strings.NewReader(string(text)))
	require.NoError(t, err)
	simulation, err := newSimulation(h)
	require.NoError(t, err)
	simulation.Loop.At(1565*time.Second, func() {
		simulation.Scenario.Drivers = map[string]string{"node1": scenario.NoBootDriver}
		simulation.ByName["node1"].WithDaemon(cluster.NameLRM, func(d *cluster.Daemon) { d.Freeze(time.Hour) })
	})
	r, err := simulation.play()
	require.NoError(t, err)
	_, afterRollback, found := strings.Cut(r.Log(), "node2/crm: has taken over priv/lock/ha_agent_node1_lock")
	require.True(t, found, r.Log())
	require.NotContains(t, afterRollback, "node1/lrm: has taken", "the LRM has hung too late")
	require.NotNil(t, r.Violation)
	require.Equal(t, invariants.Locked, r.Violation.Invariant, r.Log())
	require.Regexp(t, `^vm:101 runs on node1, whose lock was refreshed \d+ s ago$`, r.Violation.Text)
}
