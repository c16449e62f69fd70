package ha

import (
	"encoding/json"
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/sample"
)

func entryOf(t *testing.T, entry string) (*ManagerStatus, *ServiceStatus) {
	t.Helper()
	m, err := ParseManagerStatus("f", []byte(`{"node_status":{},"service_status":{"vm:1":`+entry+`}}`))
	require.NoError(t, err)
	return m, m.ServiceStatus["vm:1"]
}

func TestParseNewerStatus(t *testing.T) {
	t.Run("both forms of a waiting move", func(t *testing.T) {
		for cmd, want := range map[string]struct {
			options MigrateOptions
			written string
		}{
			`["migrate","b"]`:                  {"", `["migrate","b"]`},
			`["migrate","b",{}]`:               {"", `["migrate","b"]`},
			`["migrate","b",null]`:             {"", `["migrate","b"]`},
			`["migrate","b",{"z":true,"a":1}]`: {`{"a":1,"z":true}`, `["migrate","b",{"a":1,"z":true}]`},
		} {
			m, s := entryOf(t, `{"cmd":`+cmd+`,"migrate-options":{"y":"1","x":0}}`)
			require.Equal(t, &ServiceStatus{Cmd: []string{"migrate", "b"}, CmdOptions: want.options, MigrateOptions: `{"x":0,"y":"1"}`}, s, cmd)
			require.Contains(t, string(m.Encode()), `{"cmd":`+want.written+`,"migrate-options":{"x":0,"y":"1"}}`)
		}
		for _, cmd := range []string{`["migrate","b",{},1]`, `["migrate","b","fast"]`, `["migrate",["b"]]`, `{"task":"migrate"}`, `"migrate b"`} {
			m, s := entryOf(t, `{"cmd":`+cmd+`}`)
			require.Nil(t, s.Cmd, "no part of %s is carried out", cmd)
			require.Contains(t, string(m.Encode()), `{"cmd":`+cmd+`}`)
		}
	})

	t.Run("field of an unknown shape costs only that field", func(t *testing.T) {
		keys := []string{
			"state", "uid", "target", "cmd", "migrate-options", "running", "failed_nodes", "failed_moves", "maintenance_node", "timeout", "new",
		}
		for _, key := range keys {
			kept := 0
			for _, value := range sample.JSONValues(1, 60) {
				m, s := entryOf(t, fmt.Sprintf(`{"node":"a","state":"started","uid":"u",%q:%s}`, key, value))
				require.Equal(t, "a", s.Node, "%s: %s", key, value)
				require.True(t, key == "state" || s.State == Started, "%s: %s", key, value)
				require.True(t, key == "uid" || s.UID == "u", "%s: %s", key, value)
				if s.Extra[key] != nil {
					kept++
					require.Contains(t, string(m.Clone().Encode()), fmt.Sprintf("%q:%s", key, value))
				}
				require.True(t, json.Valid(m.Encode()))
			}
			require.Greater(t, kept, 20, key)
		}
	})

	t.Run("key of a file in an unknown shape costs only that key", func(t *testing.T) {
		const value = `[{"z":1,"a":2}]`
		for _, key := range []string{"master_node", "timestamp", "node_request", "disarm", "imbalance", "new"} {
			m, err := ParseManagerStatus("f", fmt.Appendf(nil, `{%q:%s,"service_status":{"vm:1":{"node":"a"}}}`, key, value))
			require.NoError(t, err, key)
			require.Equal(t, "a", m.ServiceStatus["vm:1"].Node)
			require.Contains(t, string(m.Encode()), fmt.Sprintf("%q:%s", key, value))
		}
		for _, key := range []string{"state", "mode", "release", "timestamp", "new"} {
			l, err := ParseLRMStatus("f", fmt.Appendf(nil, `{%q:%s,"results":{"u":{"exit_code":1,"state":%[2]s}}}`, key, value))
			require.NoError(t, err, key)
			require.Equal(t, ExitError, l.Results["u"].ExitCode)
			require.Contains(t, string(l.Encode()), fmt.Sprintf("%q:%s", key, value))
		}
	})
}

func TestOptionsAsText(t *testing.T) {
	o := NewMigrateOptions(map[string]json.RawMessage{
		"t": []byte(`true`), "n": []byte(`0`), "s": []byte(`"a\nb"`), "l": []byte(`[1]`), "u": []byte(`null`),
	})
	require.Equal(t, map[string]string{"t": "1", "n": "0", "s": "a\nb", "l": "[1]", "u": ""}, maps.Collect(o.All()))
	require.Equal(t, []string{"l", "n", "s", "t", "u"}, o.Names())
	require.Equal(t, MigrateOptions(`{"t":true}`), o.Only(func(name string) bool { return name == "t" }))
	require.Empty(t, o.Only(func(string) bool { return false }))
	require.Empty(t, MigrateOptions("").Names())
}

func TestCommandsInJSON(t *testing.T) {
	const line = `{"node":"b","options":{"with-conntrack-state":1},"sid":"vm:1","task":"migrate"}`
	c, err := ParseCommand(line)
	require.NoError(t, err)
	require.Equal(t, Command{Kind: CommandMigrate, SID: "vm:1", Node: "b", Options: `{"with-conntrack-state":1}`}, c)
	require.Equal(t, line, c.String())
	require.Equal(t, `migrate vm:1 b {"with-conntrack-state":1}`, c.Name())

	c, err = ParseCommand(`{"task":"migrate", "sid":"vm:1", "node":"b", "by":["x"]}`)
	require.NoError(t, err)
	require.Equal(t, "migrate vm:1 b", c.String())

	for line, want := range map[string]string{
		`{"task"`:                         `unable to decode JSON command: '%s' - ':' expected, at character offset 7 (before "(end of string)")`,
		`{"sid":"vm:1"}`:                  `unable to handle JSON command without 'task': '%s'`,
		`{"task":"migrate","sid":"vm:1"}`: `'migrate' JSON command without sid or node: '%s'`,
		`{"task":"relocate","sid":"vm:1","node":"b"}`:              `unable to handle unknown JSON command: '%s'`,
		`{"task":"migrate","sid":"vm:1","node":["b"]}`:             `unable to handle unknown JSON command: '%s'`,
		`{"task":"migrate","sid":"vm:1","node":"b","options":[1]}`: `unable to handle unknown JSON command: '%s'`,
	} {
		_, err := ParseCommand(line)
		require.EqualError(t, err, fmt.Sprintf(want, line))
	}
}
