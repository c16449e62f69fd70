//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/historyquery"
	"pveha/internal/ha"
)

// TestAPICalls shares one healthy cluster between its cases.
func TestAPICalls(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "ct:200": "node2"})
	t.Run("text", c.testTextRoundTrip)
	t.Run("bad parameters", c.testBadParameters)
	t.Run("health command", c.testHealthCommandNeedsRoot)
	t.Run("pvesh", c.testPvesh)
	t.Run("maintenance", c.testBlockedMaintenance)
	t.Run("a group", c.testGroupInTheHistory)
	t.Run("environment", c.testCommandEnvironment)
	t.Run("broken command", c.testBrokenCommand)
	t.Run("concurrent calls", c.testConcurrentCalls)
	t.Run("hung command", c.testHungCommands)
}

func requireDone(t *testing.T, answer response) {
	t.Helper()
	require.True(t, decode[struct{ Done bool }](t, answer).Done)
}

// apiPolicy has some keys of a listed policy.
type apiPolicy struct{ Resources, Comment, Command, State string }

func (c *cluster) testTextRoundTrip(t *testing.T) {
	cl := c.client(t, admin)
	requireDone(t, cl.post(prefix+"/policies", "type=retry", "policy=text", "resources=vm:100"))
	for _, text := range []string{
		"--all", "--help", "--", "-h", `<img src=x onerror="alert(1)"> & $(id) 100%`, "Grüße", "Ã¼", "数据库 🙂", "one\n\tall 1", "",
	} {
		requireDone(t, cl.put(prefix+"/policies/text", "comment="+text))
		want := []apiPolicy{{Resources: "vm:100", Comment: text, State: "in use"}}
		require.Equal(t, want, decode[[]apiPolicy](t, cl.get(prefix+"/policies")))
	}
	requireDone(t, cl.delete(prefix+"/policies/text"))

	requireDone(t, cl.post(prefix+"/risks", "check=node-offline", "subjects=node2", "reason=--json <b>Grüße</b>\nailing vm:100 x"))
	require.Equal(t, "node-offline node2 --json <b>Grüße</b> ailing vm:100 x\n", c.changeableFiles()["go-risks.cfg"])
	require.Contains(t, cl.issuedEvents(), "node-offline for node2 added by admin@pve on node1")

	newest := decode[historyquery.Report](t, cl.get(prefix+"/history", "since=1", "local=1", "limit=1"))
	require.Len(t, newest.Lines, 1)
	require.Positive(t, newest.Omitted)
}

// testGroupInTheHistory checks that the command's record of a change and those of the LRMs make one line.
func (c *cluster) testGroupInTheHistory(t *testing.T) {
	cl := c.client(t, admin)
	requireDone(t, cl.post(prefix+"/together", "rule=site", "resources=vm:100,ct:200"))
	requireDone(t, cl.put(prefix+"/together/site", "state=stopped"))
	c.eventually("the group has stopped", func() (bool, error) { return c.place("vm:100")+c.place("ct:200") == "", nil })
	history := c.run(webNode, "ha-manager", "history", "--json")
	for _, change := range []string{"rules.cfg: site added", "go-policies.cfg: site-2 added", "resources.cfg: ct:200 changed"} {
		require.Equal(t, 1, strings.Count(history, change), "%s\n%s", change, history)
		require.Contains(t, cl.issuedEvents(), change)
	}
}

func (c *cluster) testBadParameters(t *testing.T) {
	cl, files := c.client(t, admin), c.changeableFiles()
	for _, bad := range []struct {
		call   string
		status int
		reason string
	}{
		{"GET /history subject=--follow", 400, "subject: "},
		{"GET /history since=--follow", 400, `"--follow" is no time`},
		{"GET /history since=昨日", 400, "is no time"},
		{"GET /history since=1h\x00", 400, "NUL"},
		{"GET /history export=/tmp/history", 400, "export: "},
		{"GET /explain/--help", 400, "sid: "},
		{"GET /explain/999", 500, "999"},
		{"GET /simulate fail=--each", 400, "fail: "},
		{"GET /simulate fail=node1 reboot=node2", 400, "give one of"},
		{"GET /simulate fail=node9", 500, "no such cluster node 'node9'"},
		{"GET /report", 501, "pve-ha-go-observer"},
		{"POST /fence/node2/confirm", 400, "confirm: "},
		{"POST /fence/node2/confirm confirm=node3", 400, "confirm: "},
		{"POST /fence/--yes/confirm confirm=--yes", 400, "node: "},
		{"POST /fence/node2/confirm confirm=node2", 500, "is a member of the cluster"},
		{"POST /maintenance/node9", 400, "node: no such cluster node"},
		{"DELETE /maintenance/node9", 500, "node9"},
		{"POST /fence/node9/drill confirm=node9", 400, "node: no such cluster node"},
		{"POST /fence/node2/drill confirm=node3", 400, "confirm: value must be the name of the node"},
		{"POST /fence/node2/drill confirm=node2 switch-off=1", 400, "switch-off: "},
		{"POST /drain/node9", 400, "node: no such cluster node"},
		{"GET /drain/node2 stop=--yes", 400, "stop: "},
		{"POST /cluster/reboot nodes=node2,node9", 400, "nodes: no such cluster node 'node9'"},
		{"GET /cluster/reboot nodes=node9", 400, "nodes: no such cluster node"},
		{"POST /cluster/reboot driver=run", 400, "driver: "},
		{"POST /nodes/node1/drill confirm=node2", 400, "confirm: "},
		{"POST /nodes/localhost/drill confirm=localhost", 400, "node: no such cluster node"},
		{"GET /policies/missing", 500, "no such policy"},
		{"POST /together rule=site resources=vm:100", 500, "at least two"},
		{"POST /policies type=retry policy=--all", 400, "policy: "},
		{"POST /policies type=retry policy=bad all=1 silence=200", 400, "silence: "},
		{"POST /policies type=order policy=bad all=1 after=--all", 400, " after: "},
		{"POST /policies type=retry policy=bad tag=web", 500, "the tag 'web' is not registered"},
		{"POST /risks check=node-offline subjects=--help reason=x", 500, "there is no node '--help'"},
		{"DELETE /risks check=node-offline subjects=,", 400, "subjects: "},
	} {
		words := strings.Fields(bad.call)
		requireRefusal(t, cl.call(words[0], prefix+words[1], words[2:]...), bad.status, bad.reason)
	}
	require.Equal(t, files, c.changeableFiles())
}

func (c *cluster) testHealthCommandNeedsRoot(t *testing.T) {
	const policy = prefix + "/policies/alive"
	cl := c.client(t, admin)
	requireRefusal(t, cl.post(prefix+"/policies", "type=health", "policy=alive", "all=1", "command=true"), http.StatusForbidden, "root@pam")
	requireDone(t, cl.post(prefix+"/policies", "type=health", "policy=alive", "all=1"))
	requireRefusal(t, cl.put(policy, "command=true"), http.StatusForbidden, "root@pam")
	requireRefusal(t, cl.put(policy, "comment=x", "digest=abc"), http.StatusInternalServerError, "modified configuration")

	requireDone(t, c.client(t, root).put(policy, "resources=ct:200", "command=echo grün"))
	requireDone(t, cl.put(policy, "disable=1"))
	for _, edit := range []string{"all=1", "disable=0", "delete=disable", "disable=1 all=1"} {
		requireRefusal(t, cl.put(policy, strings.Fields(edit)...), http.StatusForbidden, "root@pam")
	}
	want := []apiPolicy{{Resources: "ct:200", Command: "echo grün", State: "disabled"}}
	require.Equal(t, want, decode[[]apiPolicy](t, cl.get(prefix+"/policies", "type=health")))
	requireDone(t, cl.delete(policy))
}

func (c *cluster) testPvesh(t *testing.T) {
	c.run(webNode, "pvesh", "create", prefix+"/policies", "--type", "retry", "--policy", "shell", "--all", "1")
	require.Contains(t, c.run(webNode, "pvesh", "get", prefix+"/policies", "--output-format", "json"), `"policy":"shell"`)
	c.run(webNode, "pvesh", "delete", prefix+"/policies/shell")
	require.Contains(t, c.client(t, auditor).issuedEvents(), "shell removed by root@pam on node1")

	require.Contains(t, c.run(webNode, "pvesh", "get", "/cluster/ha", "--output-format", "json"), `"pve-ha-go"`)
	index := c.run(webNode, "pvesh", "get", prefix, "--output-format", "json")
	for _, r := range c.apiRoutes(t) {
		if r.Path != "" {
			require.Contains(t, index, `"`+strings.Split(r.Path, "/")[1]+`"`)
		}
	}
}

func (c *cluster) testBlockedMaintenance(t *testing.T) {
	const route = prefix + "/maintenance/node2"
	cl := c.client(t, admin)
	c.run(webNode, "ha-manager", "rules", "add", "node-affinity", "pin", "--resources", "ct:200", "--nodes", "node2", "--strict", "1")

	upid := decode[string](t, cl.post(route))
	require.Contains(t, upid, ":hamaintenance:node2:admin@pve:")
	c.awaitStatus("maintenance", func(s *ha.ManagerStatus) bool { return s.NodeStatus["node2"] == ha.NodeMaintenance })
	require.Equal(t, http.StatusOK, cl.delete("/nodes/"+webNode+"/tasks/"+upid).Status)
	exit, _ := cl.awaitTask(upid)
	require.Contains(t, exit, "interrupt")
	require.NotContains(t, c.commandLines(), "node-maintenance")
	require.Contains(t, string(cl.get(prefix+"/maintenance").Data), `"maintenance_requested":true`)

	exit, log := cl.awaitTask(decode[string](t, cl.post(route, "timeout=1")))
	require.Contains(t, exit, "the request stays active")
	require.Contains(t, log, "a strict node affinity rule does not allow node1")

	require.Equal(t, http.StatusOK, cl.delete(route).Status)
	c.awaitStatus("the end of maintenance", func(s *ha.ManagerStatus) bool { return s.NodeStatus["node2"] == ha.NodeOnline })
}
