package hactl

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/commands"
	"pveha/hactl/snapshot"
	"pveha/internal/store"
)

// movingWith returns the entry of a VM that is being migrated, with a further field. Of two equal
// keys the last counts.
func movingWith(field string) string { return strings.TrimSuffix(vm100Moving, "}") + "," + field + "}" }

// requireShown checks the three forms of the status.
func requireShown(t *testing.T, field, state string) *Memory {
	t.Helper()
	m := lab()
	m.services(movingWith(field))()
	plain := m.call("status")
	require.Zero(t, plain.exit, field)
	require.Contains(t, plain.stdout, "\nservice vm:100 (node1, "+state+")\n", field)

	var report commands.StatusReport
	require.NoError(t, json.Unmarshal([]byte(m.call("status", "--json").stdout), &report), field)
	require.Equal(t, []string{"vm:100", "node1", state}, []string{string(report.Services[1].SID), report.Services[1].Node, report.Services[1].State}, field)

	var full struct {
		Manager json.RawMessage `json:"manager_status"`
	}
	_, dump, _ := strings.Cut(m.call("status", "--verbose").stdout, "full cluster state:\n")
	require.NoError(t, json.Unmarshal([]byte(dump), &full), field)
	require.JSONEq(t, m.Files[store.ManagerStatusFile], string(full.Manager), field)
	return m
}

func TestStatusOfAMasterThatKnowsOptions(t *testing.T) {
	for _, field := range []string{
		`"cmd":["migrate","node3"]`, `"cmd":["migrate","node3",{}]`, `"cmd":["migrate","node3",null]`,
		`"cmd":["relocate","node3",{"skip-config-check":"1"}]`, `"migrate-options":{"with-conntrack-state":true}`, `"new-key":{"a":[1]}`,
	} {
		m := requireShown(t, field, "migrate")
		require.Equal(t, lab().call("lint"), m.call("lint"), field)
	}
}

func TestValueOfAnUnknownShapeCostsOnlyItsField(t *testing.T) {
	managerKeys := []string{"disarm", "master_node", "node_request", "node_status", "timestamp"}
	serviceKeys := []string{"cmd", "failed_moves", "failed_nodes", "maintenance_node", "migrate-options", "running", "state", "target", "timeout", "uid"}
	lrmKeys := []string{"mode", "release", "results", "state", "timestamp"}
	const shape = `[{"new":["\u001b"]}]`
	problem := func(key, of string) string {
		return fmt.Sprintf("'%s' of %s has an unknown shape, perhaps of a newer release, and is not acted on: %q\n", key, of, shape)
	}
	for _, key := range serviceKeys {
		state := map[bool]string{true: "unknown", false: "migrate"}[key == "state"]
		m := requireShown(t, fmt.Sprintf("%q:%s", key, shape), state)
		require.Contains(t, m.call("lint").stdout, problem(key, "service 'vm:100'"))
	}
	for file, test := range map[string]struct {
		of   string
		keys []string
	}{store.ManagerStatusFile: {"the manager", managerKeys}, store.LRMStatusFile("node2"): {"the LRM", lrmKeys}} {
		for _, key := range test.keys {
			m := lab()
			m.Files[store.LRMStatusFile("node2")] = `{"mode":"active","state":"active"}`
			m.Files[file] = fmt.Sprintf("%s,%q:%s}", strings.TrimSuffix(m.Files[file], "}"), key, shape)
			require.Contains(t, m.call("status").stdout, "\nservice vm:100 (node1, started)\n", key)
			require.Equal(t, key == "disarm", strings.Contains(m.call("status").stdout, "\nfencing unknown"), key)
			for _, form := range []string{"--verbose", "--json"} {
				require.Zero(t, m.call("status", form).exit, key)
			}
			require.Contains(t, m.call("lint").stdout, snapshot.Path(file)+": "+problem(key, test.of))
		}
	}
}

// A state that pve-ha-go does not know may be a step of the move, however long it lasts.
func TestWaitFollowsAMoveOfANewerMaster(t *testing.T) {
	for _, field := range []string{
		`"cmd":["migrate","node3",{}]`, `"migrate-options":{"a":1}`, `"cmd":{"task":"migrate"}`, `"target":["node2"]`, `"state":{"is":"migrate"}`, `"state":"precopy"`,
	} {
		m := lab()
		m.play(map[int]func(){
			1: func() { m.Files[store.CommandsFile] = ""; m.services(vm100Moving)() },
			3: m.services(movingWith(field)), 90: m.services(vm100There),
		})
		a := m.call("migrate", "vm:100", "node2", "--wait")
		require.Zero(t, a.exit, field, a.stderr)
		require.True(t, strings.HasSuffix(a.stdout, "[  90 s] vm:100: started on node2\n"), a.stdout)
	}
}
