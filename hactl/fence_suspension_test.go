package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencestate"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
)

func (m *Memory) setFenceState(t *testing.T, state fencestate.State) {
	t.Helper()
	raw, err := state.Encode()
	require.NoError(t, err)
	m.Files[store.FenceStateFile] = string(raw)
}

// proveDevices records a drill for each connection in fence.cfg.
func (m *Memory) proveDevices(t *testing.T) {
	t.Helper()
	devices, err := hacfg.ParseFenceStrictly("", []byte(m.Files[store.FenceFile]))
	require.NoError(t, err)
	var state fencestate.State
	for _, node := range []string{"node1", "node2", "node3"} {
		for _, level := range devices.Levels(node) {
			state.Prove(node, level, ha.Epoch(testTime.Unix()), 0)
		}
	}
	m.setFenceState(t, state)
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
	for _, repair := range []string{"new address", "drill", "cable"} {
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

			command := "fence device clear ipmi"
			switch repair {
			case "drill":
				state.Prove("node1", level, 1, 0)
				m.setFenceState(t, state)
			case "cable":
				command += " --rewired"
			default:
				m.Files[store.FenceFile] = strings.Replace(m.Files[store.FenceFile], "192.0.2.11", "192.0.2.13", 1)
			}
			require.Contains(t, m.mustPipe(t, "", command).stdout, "no longer suspended")
		})
	}
}
