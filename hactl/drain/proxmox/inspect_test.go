package proxmox

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/sections"
	"pveha/internal/ha"
)

// recorded returns a file of testdata, with some pairs of old and new text replaced. The files are output of inspect.sh
// and pvesh, with pve-manager 9.2.11 and the tools of Debian 13. Most unused keys of the interfaces were removed.
func recorded(t *testing.T, name string, changes ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	require.NoError(t, err)
	return strings.NewReplacer(changes...).Replace(string(data))
}

// parseReport also accepts a part of the script's output.
func parseReport(t *testing.T, out string) report {
	t.Helper()
	r, err := sections.Parse(out + "\n@@ end\n")
	require.NoError(t, err)
	return r
}

func TestBusyHost(t *testing.T) {
	host := parseReport(t, recorded(t, "busy")).host()
	host.Tasks = nil
	require.Equal(t, drain.Host{
		Processes: []ha.SID{"vm:150", "ct:151"}, Upgrading: true, Unconfigured: []string{"slow"}, Conntrack: true,
		Parts: record.Parts{
			record.Bridge:    {"vmbr0": 1, "vmbr1": 1},
			record.Link:      {"vmbr0": 1, "vmbr1": 1},
			record.Network:   {"10.97.0.0/24": 1, "10.98.0.0/24": 1, "10.99.0.0/24": 1},
			record.Multipath: {},
			record.Service:   {"pve-ha-crm": 1, "pve-ha-lrm": 1, "pvestatd": 1, "watchdog-mux": 1},
		},
	}, host)
}

// This node has a bond under vmbr0, its address on vmbr0v5, and vmbr0v7 for the tag of a guest. vmbr1 has the firewall
// bridge of a guest, and a card that is named like a virtual function.
func TestParts(t *testing.T) {
	t.Run("redundant", func(t *testing.T) {
		require.Equal(t, record.Parts{
			record.Bridge:    {"vmbr0": 1, "vmbr0v5": 1, "vmbr1": 1},
			record.Link:      {"bond0": 2, "vmbr0": 2, "vmbr0v5": 2, "vmbr1": 1},
			record.Network:   {"192.0.2.0/24": 1, "198.51.100.0/24": 1},
			record.Multipath: {"mpatha": 2},
		}, parseReport(t, recorded(t, "redundant")).host().Parts)
	})
	t.Run("without a card of the bond, the uplink of vmbr1 and a path", func(t *testing.T) {
		require.Equal(t, record.Parts{
			record.Bridge:    {"vmbr0": 1, "vmbr0v5": 1, "vmbr1": 1},
			record.Link:      {"bond0": 1, "vmbr0": 1, "vmbr0v5": 1},
			record.Network:   {"192.0.2.0/24": 1},
			record.Multipath: {"mpatha": 1},
		}, parseReport(t, recorded(t, "degraded")).host().Parts)
	})
	t.Run("a bridge whose name has no number", func(t *testing.T) {
		parts := parseReport(t, recorded(t, "redundant", "vmbr0", "lan")).host().Parts
		require.Equal(t, map[string]int{"lan": 1, "lanv5": 1, "vmbr1": 1}, parts[record.Bridge])
	})
}

func TestContainerAfterAFailedStart(t *testing.T) {
	const ending = `echo '[{"status":"running","type":"lxc","uptime":0,"vmid":300}]'`
	const ended = `echo '[{"status":"stopped","type":"lxc","uptime":0,"vmid":300}]'`
	for second, wantRunning := range map[string]bool{ended: false, ending: true} {
		nodes, _ := withPrograms(t, `if mkdir "$0.asked"; then `+ending+"; else "+second+"; fi", "")
		host := nodes.Inspect(t.Context(), "node1")["node1"]
		require.NoError(t, host.Err)
		require.Equal(t, drain.Guest{Node: "node1", Running: wantRunning}, host.Guests["ct:300"])
	}
}

func TestPausedVM(t *testing.T) {
	nodes, _ := withPrograms(t, `echo '[{"pid":515,"qmpstatus":"paused","status":"running","uptime":41,"vmid":101}]'`, "")
	host := nodes.Inspect(t.Context(), "node2")["node2"]
	require.NoError(t, host.Err)
	require.Equal(t, drain.Guest{Node: "node2", Running: true, Paused: "paused"}, host.Guests["vm:101"])
}

func TestPingAgents(t *testing.T) {
	nodes, _ := withPrograms(t, `[ $2 = /nodes/node2/qemu/101/agent/ping ] || { echo QEMU guest agent is not running >&2; exit 255; }`, "")
	answers := nodes.PingAgents(t.Context(), map[ha.SID]string{"vm:101": "node2", "vm:102": "node2"})
	require.Equal(t, map[ha.SID]bool{"vm:101": true, "vm:102": false}, answers)
}
