package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencestate"
	"pveha/hactl/internal/cli"
	"pveha/internal/store"
)

func (m *Memory) setFenceState(t *testing.T, state fencestate.State) {
	t.Helper()
	raw, err := state.Encode()
	require.NoError(t, err)
	m.Files[store.FenceStateFile] = string(raw)
}

func TestMetricsDoNotCountOnASuspendedDevice(t *testing.T) {
	const byDevice = `"node/node2",\s*"device"`
	m := fencedLab(t)
	require.Regexp(t, byDevice, m.pipe("", "metrics --json").stdout)
	m.setFenceState(t, fencestate.State{Suspensions: []fencestate.Suspension{
		{Device: "ipmi", Node: "node2", Reason: "node3 left"},
		{Device: "pdu", Node: "node2", Reason: "node3 left"},
	}})
	require.NotRegexp(t, byDevice, m.pipe("", "metrics --json").stdout)
}

func TestDisprovenConnectionIsClearedOnlyAfterARepair(t *testing.T) {
	for _, repair := range []string{"new address", "drill"} {
		t.Run(repair, func(t *testing.T) {
			m := deviceLab(t)
			m.mustPipe(t, "secret\n", addBMCs)
			devices, err := hacfg.ParseFenceStrictly("", []byte(m.Files[store.FenceFile]))
			require.NoError(t, err)
			level := devices.Levels("node1")[0]
			var state fencestate.State
			state.Suspend(fencestate.Suspension{Device: "ipmi", Node: "node1", Disproven: fencestate.Fingerprint("node1", level.Commands...)})
			m.setFenceState(t, state)

			refusal := m.pipe("", "fence device clear ipmi")
			require.Equal(t, cli.ExitFailed, refusal.exit)
			require.Contains(t, refusal.stderr, "fence drill node1")

			if repair == "drill" {
				state.Prove("node1", level, 1)
				m.setFenceState(t, state)
			} else {
				m.Files[store.FenceFile] = strings.Replace(m.Files[store.FenceFile], "192.0.2.11", "192.0.2.13", 1)
			}
			require.Contains(t, m.mustPipe(t, "", "fence device clear ipmi").stdout, "no longer suspended")
		})
	}
}
