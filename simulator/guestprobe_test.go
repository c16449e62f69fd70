package simulator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// failingGuest plays a scenario in both ways in which daemons run. Its guests have a health policy, and the
// commands come after 200 seconds.
func failingGuest(t *testing.T, end int, check func(t *testing.T, log string), steps ...string) {
	for name, more := range map[string]dir{"in turns": {}, "by events": {FileDaemons: ByEvents}} {
		t.Run(name, func(t *testing.T) {
			more[fileServices] = `{"vm:100": {"node": "node2", "state": "started", "max_restart": 0, "max_relocate": 0}, "ct:200": {"node": "node2", "state": "started"}}`
			more[filePolicies] = "health: alive\n\tall 1\n\tcommand true\n"
			more[fileCommands] = fmt.Sprintf(`[["at 0", "power node1 on", "power node2 on", "power node3 on", "service vm:100 configure agent=1"],
				["at 200", "%s"], ["at %d", "end"]]`, strings.Join(steps, `"], ["`), end)
			log := logOf(t, more)
			require.NotContains(t, log, "to '"+string(ha.Error)+"'")
			check(t, log)
		})
	}
}

func counts(want map[string]int) func(*testing.T, string) {
	return func(t *testing.T, log string) {
		t.Helper()
		for text, n := range want {
			require.Equal(t, n, strings.Count(log, text), "%q in\n%s", text, log)
		}
	}
}

func TestHealthChecks(t *testing.T) {
	t.Run("dead guest is restarted", func(t *testing.T) {
		for command, reason := range map[string]string{
			"service vm:100 fail panic 1": "QEMU reports the state 'guest-panicked'",
			"service vm:100 fail hang 1":  "its agent was silent for 120 s, without any disk I/O",
			"service ct:200 fail hang 1":  "its command has failed for 120 s",
		} {
			sid := strings.Fields(command)[1]
			failingGuest(t, 900, counts(map[string]int{"is dead and is restarted: " + reason: 1, "service status " + sid + " started": 2, "\nemai": 1}), command)
		}
	})

	t.Run("guest that is not dead is left alone", func(t *testing.T) {
		failingGuest(t, 900, counts(map[string]int{"stopping": 0, "\nemai": 0}), "service vm:100 fail agent always")
		failingGuest(t, 900, counts(map[string]int{"stopping": 0, "\nemai": 1, "is paused by an I/O error": 1}), "service vm:100 fail io-error always")
		failingGuest(t, 900, counts(map[string]int{"stopping": 0, "\nemai": 0}), `service vm:100 lock", "service vm:100 fail panic 1`)
		failingGuest(t, 900, counts(map[string]int{"stopping": 0, "\nemai": 0}), "crm node1 disarm-ha freeze", `at 300", "service vm:100 fail panic 1`)
	})

	t.Run("limit of restarts outlasts the LRM and a move", func(t *testing.T) {
		failingGuest(t, 3500, counts(map[string]int{"node2 is dead and is restarted:": 3, "node3 is dead and is restarted": 0, "node3 is dead and is not restarted": 1}),
			"service vm:100 fail panic always", `at 900", "restart-lrm node2`, `at 1500", "service vm:100 relocate node3`)
	})
}
