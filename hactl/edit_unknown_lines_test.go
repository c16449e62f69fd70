package hactl

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// No command that writes a file loses a line that it does not understand, whatever
// program wrote the file before.
func TestEditsLoseNoLine(t *testing.T) {
	const (
		resources = "# zzz top\nvm: 100\n\t# zzz inside\n\tstate started\n\tzzz 1\n\nzzz: 7\n\tzzz 2\n\nvm: 101\n\tstate zzz\n\nct: 200\n\n# zzz end\n"
		rules     = "# zzz top\nnode-affinity: r1\n\tnodes node1\n\tresources vm:100,vm:101\n\tzzz 1\n\nzzz: r2\n\tresources vm:100\n\nnode-affinity: r3\n\tnodes node2\n\tresources ct:200\n\n"
		groups    = "group: g1\n\tnodes node1\n\tzzz 1\n\nzzz: g2\n\tzzz 2\n\n"
	)
	before := map[string]string{"ha/resources.cfg": resources, "ha/rules.cfg": rules}
	forms := map[string]func(string) string{
		"as it is":            func(text string) string { return text },
		"byte-order mark":     func(text string) string { return byteOrderMark + text },
		"no line feed at end": func(text string) string { return strings.TrimRight(text, "\n") },
		"spaces":              func(text string) string { return strings.ReplaceAll(text, "\t", "    ") },
	}
	for _, args := range []string{
		"set vm:100 --state stopped", "set vm:101 --comment x", "set vm:101 --delete comment", "add vm:102 --auto-rebalance 0",
		"remove ct:200", "remove ct:200 --purge 0",
		"rules add node-affinity new --nodes node3 --resources vm:100 --affinity negative",
		"rules set node-affinity r3 --affinity negative", "rules set node-affinity r1 --comment x", "rules remove r3",
	} {
		for form, change := range forms {
			t.Run(args+", "+form, func(t *testing.T) {
				m := lab()
				for name, text := range before {
					m.Files[name] = change(text)
				}
				a := m.call(strings.Fields(args)...)
				require.Zero(t, a.exit, a.stderr)
				changed := false
				for name, text := range before {
					changed = changed || m.Files[name] != change(text)
					require.Equal(t, marked(change(text)), marked(m.Files[name]), name)
				}
				require.Equal(t, !strings.HasSuffix(args, "--delete comment") || form == "no line feed at end", changed)
			})
		}
	}
	m := lab()
	m.Files["ha/groups.cfg"] = groups
	require.Zero(t, m.call("groupset", "g1", "--restricted", "1").exit)
	require.Equal(t, marked(groups), marked(m.Files["ha/groups.cfg"]))
	require.Contains(t, m.Files["ha/groups.cfg"], "\trestricted 1\n")
}

// marked returns the lines that our parsers do not understand.
func marked(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return !strings.Contains(line, "zzz") })
}

// Lists show the rules that are not applied, with the reason.
func TestListsNameRulesThatAreNotUnderstood(t *testing.T) {
	m := lab()
	m.Files["ha/rules.cfg"] = "node-affinity: r1\n\tnodes node1\n\tresources vm:100\n\tzzz 1\n\nnode-affinity: r2\n\tnodes node1\n\tresources vm:101\n\n"
	const reported = "rule 'r1' is not applied: unknown property 'zzz' (/etc/pve/ha/rules.cfg line 4)\n"
	for _, args := range []string{"rules list", "rules config", "status"} {
		require.Contains(t, m.call(strings.Fields(args)...).stderr, reported, args)
	}
	a := m.call("rules", "config", "--noborder", "--noheader")
	require.Equal(t, "1       ignored (not understood) r1   node-affinity vm:100    \n"+
		"1       in use                   r2   node-affinity vm:101    \n", a.stdout)
	require.Contains(t, m.call("rules", "list", "--output-format", "json").stdout, `"errors":{"zzz":["unknown property 'zzz'"]}`)
	require.Contains(t, m.call("status", "--json").stdout, `"reason": "unknown property 'zzz'"`)
}
