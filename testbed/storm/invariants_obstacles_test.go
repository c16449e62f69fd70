package storm

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/invariants"
)

func TestAuditFindsTheResetOfAnUnfitNode(t *testing.T) {
	for _, defect := range []string{"mux-down node3 900", "crash-loop node3/lrm start 1 900", "crash-loop node3/crm start 1 900"} {
		t.Run(defect, func(t *testing.T) {
			h, err := Decode(strings.NewReader("node node1 native native\nnode node2 native native\nnode node3 native native\n" +
				"master node1\nsteady 3\nguest vm:101 node1 started\nat 100 " + defect + "\nend 400"))
			require.NoError(t, err)
			c, err := newSimulation(h)
			require.NoError(t, err)
			const resetAt = 300 * time.Second
			c.Loop.At(resetAt, func() { c.audit.Resets(c.ByName["node3"], "reset") })

			r, err := c.play()
			require.NoError(t, err)
			require.NotNil(t, r.Violation)
			require.Equal(t, invariants.Violation{Invariant: invariants.RunsIfItCan, At: resetAt, Text: "node3 is reset"}, *r.Violation)
		})
	}
}

// node2 boots into a crash loop of its LRM. The check comes before the master has fenced it.
func TestAuditExcusesOnlyAnUnprotectedGuestOfASilentMember(t *testing.T) {
	for name, c := range map[string]struct {
		events    string
		isExcused bool
	}{
		"protected": {},
		"disarmed":  {events: "at 60 command disarm-ha ignore\nat 160 command arm-ha\n", isExcused: true},
		"two_node":  {events: "corosync token=3000 token_coefficient=650 two_node\n", isExcused: true},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := "node node1 native native\nnode node2 native native\n"
			if !strings.Contains(c.events, "two_node") {
				nodes += "node node3 native native\n"
			}
			h, err := Decode(strings.NewReader(nodes + "master node1\nsteady 3\nguest vm:101 node2 started\n" + c.events +
				"at 120 off node2 10\nat 121 crash-loop node2/lrm start 1 900\nat 170 calm\nat 180 settled\nend 181"))
			require.NoError(t, err)
			simulation, err := newSimulation(h)
			require.NoError(t, err)
			r, err := simulation.play()
			require.NoError(t, err)
			if c.isExcused {
				require.Nil(t, r.Violation)
				return
			}
			require.NotNil(t, r.Violation)
			require.Equal(t, invariants.RunsIfItCan, r.Violation.Invariant, r.Violation.Text)
		})
	}
}
