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

// A Perl LRM has sent vm:102 to a hung LRM, as in the saved scenario. That LRM then refreshes its lock and hangs again,
// and its watchdog does not reset it. The self-fencing timeout applies to the guest from that refresh on.
func TestAuditAppliesTheTimeoutOnceAnUnwatchedGuestIsProtected(t *testing.T) {
	text, err := os.ReadFile("testdata/perl-lrm-migrates-to-a-hung-lrm-with-an-old-lock.storm")
	require.NoError(t, err)
	h, err := Decode(strings.NewReader(strings.Replace(string(text), "end 3650", "end 3800", 1)))
	require.NoError(t, err)
	simulation, err := newSimulation(h)
	require.NoError(t, err)
	simulation.Loop.At(3645*time.Second, func() {
		target := simulation.ByName["node1"]
		require.True(t, target.Guests["vm:102"].Unwatched)
		simulation.Scenario.Drivers = map[string]string{"node1": scenario.NoBootDriver}
		target.WithDaemon(cluster.NameLRM, func(d *cluster.Daemon) { d.Freeze(time.Hour) })
	})
	r, err := simulation.play()
	require.NoError(t, err)
	require.NotNil(t, r.Violation)
	require.Equal(t, invariants.Locked, r.Violation.Invariant, r.Log())
	require.Regexp(t, `^vm:102 runs on node1 \d+\.\d s after the last refresh`, r.Violation.Text)
}
