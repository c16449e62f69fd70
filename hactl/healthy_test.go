package hactl

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/watchdogmux/wdconfig"
)

// Scripts search the status for words such as master, fence and error. So a healthy cluster has the
// lines of the Perl command and no others, with every combination of what only pve-ha-go has.
func TestHealthyClusterHasTheLinesOfThePerlCommand(t *testing.T) {
	const want = `quorum OK
master node1 (active, Sat Nov 21 21:29:09 2026)
fencing armed (CRM watchdog active)
lrm node1 (active, watchdog active, Sat Nov 21 21:29:09 2026)
lrm node2 (active, watchdog active, Sat Nov 21 21:29:09 2026)
lrm node3 (active, watchdog active, Sat Nov 21 21:29:09 2026)
service vm:100 (node1, started)
`
	type cluster struct {
		*Memory
		manager *ha.ManagerStatus
		lrm     *ha.LRMStatus // of two nodes; the third runs the Perl stack
	}
	file := func(name, text string) func(cluster) { return func(c cluster) { c.Files[name] = text } }
	quorum := func(setting string) func(cluster) {
		return file(store.CorosyncFile, "nodelist {\n node {\n name: node1\n }\n node {\n name: node2\n }\n}\nquorum {\n "+setting+"\n}\n")
	}
	now, fast := ha.Epoch(testTime.Unix()), ha.Timeouts{Client: 26, Device: 5}
	// Of each row, one is chosen or none.
	choices := [][]func(cluster){
		{file(store.DatacenterFile, "fencing: hardware\n"), file(store.DatacenterFile, "fencing: both\n")},
		{file(store.FenceFile, "device ipmi fence_test ip=1\nconnect ipmi node=node1 plug=1\n")},
		{file(store.FenceOptionsFile, "promises: 0\ndelay: 10\n")},
		{quorum("two_node: 1"), quorum("expected_votes: 1")},
		{func(c cluster) { c.Watchdog = wdconfig.Settings{wdconfig.Profile: "fast"} }},
		{func(c cluster) { c.lrm.HardwareFencing, c.lrm.Release, c.lrm.Guards = true, "5.2.8", []string{"a"} }},
		{func(c cluster) {
			c.lrm.Promise, c.lrm.Watchdog, c.manager.Promise, c.manager.Watchdog = ha.LegacyTimeoutKey(fast), fast, ha.LegacyTimeoutKey(fast), fast
		}},
		{
			func(c cluster) { c.manager.Proofs = &ha.Proofs{} },
			func(c cluster) { c.manager.Proofs, c.manager.ServiceStatus["vm:100"].Guarded = &ha.Proofs{}, true },
		},
		{func(c cluster) { // of a fencing that is over
			c.manager.Fencing = map[string]ha.FenceRecord{"node2": {By: "node1", Device: "ipmi", Step: ha.FenceFailed, Time: now - 900, Error: "no answer"}}
		}},
	}
	combinations := 1
	for _, row := range choices {
		combinations *= len(row) + 1
	}
	for n := range combinations {
		c := cluster{lab(), &ha.ManagerStatus{
			MasterNode: "node1", Timestamp: now,
			NodeStatus:    map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeOnline, "node3": ha.NodeOnline},
			ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Started, Node: "node1", UID: "a", Running: true}},
		}, &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now}}
		c.Files[store.ResourcesFile], c.Files[store.LRMStatusFile("node3")] = "vm: 100\n", string(c.lrm.Encode())
		rest := n
		for _, row := range choices {
			if i := rest % (len(row) + 1); i < len(row) {
				row[i](c)
			}
			rest /= len(row) + 1
		}
		c.Files[store.ManagerStatusFile] = string(c.manager.Encode())
		for _, node := range []string{"node1", "node2"} {
			c.Files[store.LRMStatusFile(node)] = string(c.lrm.Encode())
		}
		require.Equal(t, answer{stdout: want}, c.call("status"), fmt.Sprint(c.Files))
	}
}
