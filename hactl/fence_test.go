package hactl

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/golden"
	"pveha/watchdogmux/wdconfig"
)

// fencedLab returns a cluster with devices. node2 is being fenced, and node3 runs the Perl stack.
func fencedLab(t *testing.T) *Memory {
	agents, err := filepath.Abs("../crm/fenceagent/testdata")
	require.NoError(t, err)
	m, now := lab(), ha.Epoch(testTime.Unix())
	m.AgentDirs = []string{agents}
	m.Files["datacenter.cfg"] = "fencing: hardware\n"
	m.Files["ha/fence.cfg"] = `device ipmi fence_test ip=1 password=secret
connect ipmi node=node1 plug=on
connect ipmi node=node2 plug=echo
device pdu:1 fence_test ip=2
device pdu:2 fence_test ip=3
connect pdu:1 node=node2 plug=on
connect pdu:2 node=node2 plug=off
`
	m.Files["ha/manager_status"] = string((&ha.ManagerStatus{
		MasterNode: "node1", Timestamp: now, Promise: 92,
		NodeStatus:    map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeFence, "node3": ha.NodeOnline},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Started, Node: "node1"}, "vm:101": {State: ha.Fence, Node: "node2"}},
		Fencing:       map[string]ha.FenceRecord{"node2": {By: "node1", Device: "pdu", Step: ha.FenceConfirming, Time: now, Error: "no answer"}},
	}).Encode())
	for node, promise := range map[string]ha.Epoch{"node1": 92, "node2": 25, "node3": 0} {
		status := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now, Promise: promise, HardwareFencing: promise > 0}
		m.Files["nodes/"+node+"/lrm_status"] = string(status.Encode())
	}
	return m
}

func TestFenceCommands(t *testing.T) {
	m := fencedLab(t)
	var session strings.Builder
	run := func(calls ...string) {
		for _, call := range calls {
			a := m.call(strings.Fields(call)...)
			fmt.Fprintf(&session, "$ ha-manager %s\n%s%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
		}
	}
	run("fence", "status", "fence status", "fence status --json", "fence test node1", "fence test node2", "fence test node3", "fence test node9")
	m.Files["ha/fence.cfg"] += "password=secret\n"
	run("fence status", "fence test node1", "lint")
	require.NotContains(t, session.String(), "secret")
	golden.Golden(t, "testdata/fence.txt", []byte(session.String()))
}

func TestLintOfFencing(t *testing.T) {
	m := fencedLab(t)
	m.Watchdog = wdconfig.Settings{wdconfig.ClientTimeout: "15"}
	m.Files["ha/fence-options.cfg"] = "retris: 1\ndelay: 90\n"
	m.Files["ha/fence.cfg"] = `device a fence_test pasword=secret p=top secret verbose action=reboot
connect a node=node1 plug=1
connect a node=node9 plug=1
device b fence_none ip=1
device c /bin/true ip=1
connect c node=node2 plug=1
`
	a := m.call("lint")
	require.NotContains(t, a.stdout, "secret")
	golden.Golden(t, "testdata/lint-fence.txt", []byte(a.stdout))

	for want, change := range map[string]func(*Memory){
		"but there is no device":  func(m *Memory) { delete(m.Files, "ha/fence.cfg") },
		"set 'fencing: hardware'": func(m *Memory) { delete(m.Files, "datacenter.cfg") },
		"not a minority":          func(m *Memory) { m.NodeNames = m.NodeNames[:2] },
		"writes hang for 12 s":    func(m *Memory) { m.NodeNames = append(m.NodeNames, "node4", "node5", "node6") },
	} {
		m := fencedLab(t)
		m.Watchdog = wdconfig.Settings{wdconfig.Profile: "fast"}
		require.NotContains(t, m.call("lint").stdout, want)
		change(m)
		require.Contains(t, m.call("lint").stdout, want)
	}
}

func TestFenceStatusSaysThatOnlyAPerlMasterCanFollow(t *testing.T) {
	const note = "if node1 is lost, a master of the Perl stack follows"
	m := fencedLab(t)
	require.NotContains(t, m.call("fence", "status").stdout, note)
	m.Files["nodes/node2/lrm_status"] = m.Files["nodes/node3/lrm_status"]
	require.Contains(t, m.call("fence", "status").stdout, note)
}
