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
	m.proveDevices(t)
	m.Files["ha/manager_status"] = string((&ha.ManagerStatus{
		MasterNode: "node1", Timestamp: now, Promise: ha.LockLifetime, Watchdog: ha.DefaultTimeouts, Proofs: &ha.Proofs{},
		NodeStatus: map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeFence, "node3": ha.NodeOnline},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{
			"vm:100": {State: ha.Started, Node: "node1", Guarded: true}, "vm:101": {State: ha.Fence, Node: "node2", Guarded: true},
		},
		Fencing: map[string]ha.FenceRecord{"node2": {By: "node1", Device: "pdu", Step: ha.FenceConfirming, Time: now, Error: "no answer"}},
	}).Encode())
	for node, selfFenceTimeout := range map[string]ha.Timeouts{"node1": ha.DefaultTimeouts, "node2": {Client: 26, Device: 5}, "node3": {}} {
		status := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now, Promise: ha.LegacyTimeoutKey(selfFenceTimeout), Watchdog: selfFenceTimeout}
		status.HardwareFencing = status.Promise > 0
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
		"but there is no device": func(m *Memory) { delete(m.Files, "ha/fence.cfg") },
		"set the fencing mode":   func(m *Memory) { delete(m.Files, "datacenter.cfg") },
		"not a minority":         func(m *Memory) { m.NodeNames = m.NodeNames[:2] },
		"even a client timeout of 60 s is too short: writes can hang for 72 s": func(m *Memory) {
			m.Files["corosync.conf"] = "totem {\n token: 14350\n}\n"
		},
		"the grace period of 0 s has become too short: writes can hang for 50 s": func(m *Memory) {
			m.Files["nodes/node1/lrm_status"] = `{"promise":120,"watchdog":{"client":60,"device":5,"grace":0}}`
			m.Files["corosync.conf"] = "totem {\n token: 9350\n}\n"
		},
		"the grace period of 0 s is too short, and 20 s apply: writes can hang for 50 s": func(m *Memory) {
			m.Files["nodes/node1/lrm_status"] = `{"promise":120,"watchdog":{"client":60,"device":5,"grace":20}}`
			m.Files["corosync.conf"] = "totem {\n token: 9350\n}\n"
		},
		"and 40 s apply: writes can hang for 32 s": func(m *Memory) {
			m.Files["corosync.conf"] = "totem {\n token: 5250\n}\n"
			m.Watchdog[wdconfig.ClientTimeout] = "30"
		},
		"with a delay of 10 s a healthy node can be switched off": func(m *Memory) { m.Files["ha/fence-options.cfg"] = "delay: 10\n" },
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

func TestFenceStatusExplainsTheDelayInAMixedPair(t *testing.T) {
	const note = "node2 runs the Perl stack, which cannot take over"
	m := fencedLab(t)
	m.Files["nodes/node2/lrm_status"] = m.Files["nodes/node3/lrm_status"]
	require.NotContains(t, m.call("fence", "status").stdout, note)
	m.Files["ha/manager_status"] = strings.Replace(m.Files["ha/manager_status"], `,"node3":"online"`, "", 1)
	require.Contains(t, m.call("fence", "status").stdout, note)
}

func TestSplitBrainRiskIsNamedEverywhere(t *testing.T) {
	for _, setting := range []string{"two_node: 1", "expected_votes: 1"} {
		m := fencedLab(t)
		m.Files["ha/resources.cfg"] = "vm: 100\n"
		m.Files["corosync.conf"] = "nodelist {\n node {\n name: node1\n }\n node {\n name: node2\n }\n}\nquorum {\n " + setting + "\n}\n"
		require.Contains(t, m.call("lint").stdout, "/etc/pve/corosync.conf:10: with '"+setting+"'")
		require.Contains(t, m.call("status").stdout, "fence only by a device or the administrator (with '"+setting+"'")
		require.Regexp(t, `node3 .* manual confirmation .* manual`, m.call("fence", "status").stdout)

		m.Files["ha/manager_status"] = strings.Replace(m.Files["ha/manager_status"], `"proofs":{},`, "", 1)
		require.Contains(t, m.call("status").stdout, "this master would run guests twice")
		delete(m.Files, "ha/resources.cfg")
		require.NotContains(t, m.call("lint").stdout, "corosync.conf:", "without HA it is harmless")
	}
}
