package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fencestate"
	"pveha/hactl/internal/cli"
	"pveha/internal/store"
)

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func TestUnprovenDeviceCountsOnlyOnceItIsTrusted(t *testing.T) {
	m := fencedLab(t)
	delete(m.Files, store.FenceStateFile)
	status := func() string { return oneLine(m.pipe("", "fence status").stdout) }
	countsOnDevice := func() bool { return strings.Contains(m.pipe("", "fence status --json").stdout, `"device"`+",") }
	require.False(t, countsOnDevice())
	require.Contains(t, status(), "wiring not proven, so it is only a last resort")
	require.Contains(t, status(), "fence drill node1")

	require.Equal(t, cli.ExitFailed, m.pipe("no\n", "fence device trust ipmi").exit)
	require.NotContains(t, m.Files, store.FenceStateFile)

	require.Contains(t, m.mustPipe(t, "yes\n", "fence device trust ipmi").stdout, "device 'ipmi' is trusted for node2")
	require.True(t, countsOnDevice())
	require.Regexp(t, "ipmi of node2: not checked; wiring trusted by \\S+@node1 on", status())
	require.Contains(t, m.mustPipe(t, "", "fence device trust ipmi").stdout, "already")

	m.mustPipe(t, "", "fence device trust ipmi --revoke --node node2")
	require.Equal(t, 1, strings.Count(status(), "wiring trusted"))
	m.Files[store.FenceFile] = strings.Replace(m.Files[store.FenceFile], "ip=1", "ip=9", 1)
	require.False(t, countsOnDevice())
}

func TestTrustIsRefused(t *testing.T) {
	m := fencedLab(t)
	m.setFenceState(t, fencestate.State{Suspensions: []fencestate.Suspension{{Device: "ipmi", Node: "node2", Reason: "node3 left"}}})
	before := m.Files[store.FenceStateFile]
	for call, reason := range map[string]string{
		"ipmi":             "is suspended: node3 left",
		"impi":             "no such fence device",
		"pdu --node node1": "is not connected",
		"pdu --node node9": "node9",
	} {
		refusal := m.pipe("", "fence device trust --yes "+call)
		require.Equal(t, cli.ExitFailed, refusal.exit, call)
		require.Contains(t, refusal.stderr, reason, call)
	}
	require.Equal(t, before, m.Files[store.FenceStateFile])

	m.Files[store.FenceStateFile] = "{"
	require.Contains(t, m.pipe("", "fence device trust --yes pdu").stderr, "is damaged")
	require.Equal(t, "{", m.Files[store.FenceStateFile])
}

func TestChangeThatLeavesAConnectionUnprovenSaysSo(t *testing.T) {
	m := deviceLab(t)
	m.mustPipe(t, "secret\n", addBMCs)
	require.Contains(t, oneLine(m.mustPipe(t, "", "fence options set --mode hardware").stderr), "then run 'ha-manager fence drill node1'")

	m.proveDevices(t)
	warning := oneLine(m.mustPipe(t, "", "fence device connect ipmi node2 ip=192.0.2.99").stderr)
	require.Contains(t, warning, "fence devices of node2 are wired to the right machines, so they are used only where self-fencing cannot")
}
