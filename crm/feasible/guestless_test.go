package feasible_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

func TestGuestlessServices(t *testing.T) {
	t.Run("node says where a unit or an address can run", func(t *testing.T) {
		c := lab()
		c.files["nodes/node2/unit_refusals"] = `{"web.service":"web.service is masked"}`
		c.files["nodes/node2/ip_refusals"] = `{}`
		why := func(sid ha.SID, node string) string {
			a := feasible.New(c).Ask(feasible.Question{SID: sid, From: "node1", To: node})
			if a.Verdict == feasible.Yes {
				return ""
			}
			require.Equal(t, feasible.No, a.Verdict)
			return a.Why()[0]
		}
		require.Equal(t, "web.service is masked", why("unit:web.service", "node2"))
		require.Empty(t, why("unit:db.service", "node2")+why("unit:web.service", "node3")+why("ip:192.0.2.1/24", "node2"))
		require.Contains(t, why("ip:192.0.2.1/24", "node3"), "upgrade")
	})

	t.Run("its LRM says whether a unit is at rest", func(t *testing.T) {
		c := lab()
		c.lrms["node1"] = &ha.LRMStatus{Timestamp: now, Guests: map[ha.SID]ha.Presence{"unit:web.service": {}}}
		require.Empty(t, feasible.New(c).WhyMayRun("unit:db.service", "node1", now-1))
		require.Contains(t, feasible.New(c).WhyMayRun("unit:db.service", "node1", now), "has not reported")
		require.Contains(t, feasible.New(c).WhyMayRun("unit:web.service", "node1", now-1), "may run")
	})
}
