package crm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// three returns a cluster with three services that stay together on node1, and a function that answers the order
// of one and returns where all are sent.
func three(t *testing.T, sids ...ha.SID) (f *fake, answer func(ha.SID, ha.ExitCode) []string) {
	t.Helper()
	services := map[ha.SID]*ha.ServiceStatus{}
	for _, sid := range sids {
		services[sid] = &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: string(sid), Running: true}
	}
	f, m := managing(t, services)
	f.rules = "resource-affinity: all\n\taffinity positive\n\tresources " + string(sids[0]+","+sids[1]+","+sids[2]) + "\n"
	return f, func(sid ha.SID, code ha.ExitCode) (targets []string) {
		require.NoError(t, m.ExtraRound())
		s := m.entries()[sid]
		if cfg := f.services[sid]; s.Target != "" && code == ha.ExitSuccess {
			cfg.Node = s.Target
			f.configure(sid, cfg)
		}
		f.report(s.Node, s.UID, code)
		require.NoError(t, m.ExtraRound())
		for _, sid := range sids {
			targets = append(targets, m.entries()[sid].Target)
		}
		return targets
	}
}

func TestTogetherGroup(t *testing.T) {
	t.Run("all go on when one cannot start", func(t *testing.T) {
		sids := []ha.SID{"ct:1", "ct:2", "ct:3"}
		_, answer := three(t, sids...)
		require.Equal(t, []string{"node2", "node2", "node2"}, answer("ct:2", ha.ExitError))
		for _, sid := range sids {
			answer(sid, ha.ExitSuccess)
		}
		require.Equal(t, []string{"node3", "node3", "node3"}, answer("ct:1", ha.ExitError), "not back to where the other has failed")
	})

	t.Run("all come back when a unit cannot leave", func(t *testing.T) {
		f, answer := three(t, "unit:a.mount", "ip:192.0.2.1/24", "unit:db.service")
		f.commands = "relocate unit:db.service node2"
		answer("unit:db.service", ha.ExitSuccess)
		answer("ip:192.0.2.1/24", ha.ExitSuccess)
		require.Equal(t, []string{"", "node1", "node1"}, answer("unit:a.mount", ha.ExitError))
	})

	t.Run("group that cannot leave for maintenance comes back at once", func(t *testing.T) {
		group := []ha.SID{floating, "unit:a.mount", "unit:db.service"}
		for _, stuck := range group {
			s := newSite(t, group...)
			s.keepTogether(group...)
			s.stuck = stuck
			s.commands = "enable-node-maintenance node1"
			require.Len(t, s.pass(6), 5, "three try to leave, and two return")
			s.requireStartedOn("node1")
			require.Contains(t, strings.Join(s.taken(), "\n"), "announce: "+string(stuck)+" could not be moved to node2, so its group stays on node1")
			require.Empty(t, s.pass(50))

			s.stuck = ""
			require.Len(t, s.pass(100), 3)
			s.requireStartedOn("node2")
		}
	})

	t.Run("group returns after maintenance", func(t *testing.T) {
		group := []ha.SID{floating, "unit:a.mount", "unit:db.service"}
		for _, stuck := range append([]ha.SID{""}, group...) {
			s := newSite(t, group...)
			s.keepTogether(group...)
			s.commands = "enable-node-maintenance node1"
			s.pass(10)
			s.requireStartedOn("node2")
			s.stuck = stuck
			s.commands = "disable-node-maintenance node1"
			s.pass(10)
			require.Empty(t, s.pass(700))
			if stuck == "" {
				s.requireStartedOn("node1")
			} else {
				s.requireStartedOn("node2")
			}
		}
	})

	t.Run("node on which a health check kept failing is avoided", func(t *testing.T) {
		f, answer := three(t, "unit:a.mount", floating, "unit:db.service")
		f.lrms["node2"].Health = map[ha.SID]ha.GuestHealth{"unit:db.service": {Failover: f.Now() - 100}}
		require.Equal(t, []string{"node3", "node3", "node3"}, answer("unit:db.service", ha.ExitError))
	})
}
