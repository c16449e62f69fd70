package crm

import (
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

func TestAllGoOnWhenOneCannotStart(t *testing.T) {
	sids := []ha.SID{"ct:1", "ct:2", "ct:3"}
	_, answer := three(t, sids...)
	require.Equal(t, []string{"node2", "node2", "node2"}, answer("ct:2", ha.ExitError))
	for _, sid := range sids {
		answer(sid, ha.ExitSuccess)
	}
	require.Equal(t, []string{"node3", "node3", "node3"}, answer("ct:1", ha.ExitError), "not back to where the other has failed")
}

func TestAllComeBackWhenAUnitCannotLeave(t *testing.T) {
	f, answer := three(t, "unit:a.mount", "ip:192.0.2.1/24", "unit:db.service")
	f.commands = "relocate unit:db.service node2"
	answer("unit:db.service", ha.ExitSuccess)
	answer("ip:192.0.2.1/24", ha.ExitSuccess)
	require.Equal(t, []string{"", "node1", "node1"}, answer("unit:a.mount", ha.ExitError))
}
