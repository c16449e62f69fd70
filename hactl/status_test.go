package hactl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// statusOf returns the lines of one kind in the plain status.
func (m *Memory) statusOf(kind string) string {
	var lines []string
	for line := range strings.Lines(m.call("status").stdout) {
		if rest, ok := strings.CutPrefix(line, kind+" "); ok {
			lines = append(lines, strings.TrimSpace(rest))
		}
	}
	return strings.Join(lines, ", ")
}

// The displayed state of a service depends on the requested state.
func TestStatesOfServices(t *testing.T) {
	for name, test := range map[string]struct{ config, status, want string }{
		"runs":                   {"started", `"state":"started","running":1`, "started"},
		"is on its way up":       {"started", `"state":"started"`, "starting"},
		"is to be started":       {"started", `"state":"stopped"`, "starting"},
		"is to be stopped":       {"stopped", `"state":"started","running":1`, "stopping"},
		"is to be disabled":      {"disabled", `"state":"started","running":1`, "stopping"},
		"is disabled":            {"disabled", `"state":"stopped"`, "disabled"},
		"is stopped":             {"stopped", `"state":"stopped"`, "stopped"},
		"failed":                 {"started", `"state":"error"`, "error"},
		"failed and is disabled": {"disabled", `"state":"error"`, "clearing error flag"},
		"is ignored":             {"ignored", `"state":"started"`, "ignored"},
		"moves":                  {"started", `"state":"migrate","target":"node2"`, "migrate"},
		"has no state yet":       {"started", `"uid":"x"`, "queued"},
		"is not configured":      {"", `"state":"started"`, "deleting"},
	} {
		t.Run(name, func(t *testing.T) {
			m := lab()
			m.Files["ha/resources.cfg"] = ""
			if test.config != "" {
				m.Files["ha/resources.cfg"] = "vm: 100\n\tstate " + test.config + "\n\n"
			}
			m.Files["ha/manager_status"] = managerJSON(testTime, `"vm:100":{"node":"node1",`+test.status+`}`)
			require.Equal(t, "vm:100 (node1, "+test.want+")", m.statusOf("service"))
		})
	}
	m := lab()
	m.Files["ha/resources.cfg"] = "vm: 102\n\nvm: 999\n\n"
	require.Equal(t, "vm:100 (node1, deleting), vm:102 (node3, queued), vm:999 (---, not found)", m.statusOf("service"),
		"those that the manager does not know come last")
}

func TestStatesOfLRMs(t *testing.T) {
	for name, test := range map[string]struct {
		mode, state string
		age         int
		want        string
	}{
		"works":               {"active", "active", 0, "active, watchdog active"},
		"is about to be old":  {"active", "active", 30, "active, watchdog active"},
		"is old":              {"active", "active", 31, "old timestamp - dead?, watchdog standby"},
		"is a little early":   {"active", "active", -2, "active, watchdog active"},
		"is from the future":  {"active", "active", -3, "detected time drift!, watchdog standby"},
		"waits with services": {"active", "wait_for_agent_lock", 0, "wait_for_agent_lock, watchdog standby"},
		"lost its lock":       {"active", "lost_agent_lock", 0, "lost_agent_lock, watchdog standby"},
		"restarts":            {"restart", "active", 0, "restart mode, watchdog active"},
		"is in maintenance":   {"maintenance", "maintenance", 0, "maintenance mode, watchdog active"},
		"was in maintenance":  {"maintenance", "maintenance", 99, "maintenance mode, watchdog standby"},
		"is disarmed":         {"disarm", "wait_for_agent_lock", 0, "disarm mode, watchdog released"},
		"has no state":        {"active", "", 0, "unknown, watchdog standby"},
	} {
		t.Run(name, func(t *testing.T) {
			m := lab()
			m.Files["nodes/node1/lrm_status"] = fmt.Sprintf(`{"mode":%q,"state":%q,"timestamp":%d,"results":{}}`, test.mode, test.state, testTime.Unix()-int64(test.age))
			first, _, _ := strings.Cut(m.statusOf("lrm"), ")")
			require.Regexp(t, `^node1 \(`+strings.ReplaceAll(test.want, "?", `\?`)+`, \w+ Nov 21 [0-9:]+ 2026$`, first)
		})
	}
	m := lab()
	m.Files["nodes/node3/lrm_status"] = `{"mode":"active","state":"wait_for_agent_lock","timestamp":1795296549}`
	require.Contains(t, m.statusOf("lrm"), "node2 (unable to read lrm status), node3 (idle, watchdog standby, ")
}

func TestStatesOfTheMaster(t *testing.T) {
	m := lab()
	require.Equal(t, "node1 (active, Sat Nov 21 21:29:09 2026)", m.statusOf("master"))
	require.Equal(t, "armed (CRM watchdog active)", m.statusOf("fencing"))
	m.Files["datacenter.cfg"] = "crs: ha=dynamic\n"
	require.Equal(t, "node1 (active, Sat Nov 21 21:29:09 2026) - dynamic load CRS", m.statusOf("master"))

	m.Time = m.Time.Add(31e9)
	require.Contains(t, m.statusOf("master"), "node1 (old timestamp - dead?, ")
	require.Equal(t, "standby (CRM watchdog standby)", m.statusOf("fencing"))
	m.Files["ha/resources.cfg"] = ""
	require.Contains(t, m.statusOf("master"), "node1 (idle, ", "with nothing to do it writes no status")
	m.HasQuorum = false
	require.Contains(t, m.statusOf("master"), "node1 (old timestamp - dead?, ")
	require.Equal(t, "No quorum on node 'node1'!", m.statusOf("quorum"))

	m = lab()
	m.Files["ha/manager_status"] = strings.Replace(m.Files["ha/manager_status"], "{", `{"disarm":{"mode":"ignore","state":"disarmed"},`, 1)
	require.Equal(t, "node1 (active, Sat Nov 21 21:29:09 2026) - disarmed, resource mode: ignore", m.statusOf("master"))
	require.Equal(t, "disarmed, resource mode: ignore (CRM watchdog released)", m.statusOf("fencing"))
	require.Equal(t, "vm:100 (node1, ignore), ct:200 (node3, ignore), vm:101 (node2, ignore)", m.statusOf("service"))
}

// JSON without any key of a status counts as an empty status, as for the Perl command.
func TestStatusFilesThatAreBroken(t *testing.T) {
	m := lab()
	m.Files["ha/manager_status"] = `{"number":2.50,"text":"é"}`
	a := m.call("status", "--verbose")
	require.Equal(t, `quorum OK
fencing standby (CRM watchdog standby)
service ct:200 (node3, queued)
service vm:100 (node1, queued)
service vm:101 (node2, queued)
full cluster state:
{
   "manager_status" : {
      "node_status" : {},
      "number" : 2.5,
      "text" : "é"
   },
   "quorum" : {
      "node" : "node1",
      "quorate" : "1"
   }
}
`, a.stdout)
	m = lab()
	a = m.call("status", "--verbose")
	require.Contains(t, a.stdout, "\"node3\" : {\n         \"mode\" : \"unknown\"\n      }")
	require.Equal(t, 2, strings.Count(a.stderr, "unable to read file '/etc/pve/nodes/node3/lrm_status'\n"))
}
