package barrier

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
)

// viewOf returns a cluster of the nodes a, b and c.
func viewOf(online string, version int64) view {
	v := view{online: map[string]bool{}, version: version}
	for _, node := range []string{"a", "b", "c"} {
		v.online[node] = strings.Contains(online, node)
	}
	return v
}

func TestJoinedSince(t *testing.T) {
	for name, c := range map[string]struct {
		before, after string
		changes       int64
		want          bool
	}{
		"no change":                    {"ab", "ab", 0, false},
		"a node has joined":            {"ab", "abc", 1, true},
		"a node has left":              {"abc", "ab", 1, false},
		"one has left, another joined": {"ab", "ac", 1, true},
		"a node has come and gone":     {"ab", "ab", 2, true},
		"a node has left twice":        {"abc", "ab", 3, true},
		"a change without a trace":     {"ab", "ab", 1, true},
		"the counter has restarted":    {"abc", "ab", -5, true},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, viewOf(c.after, 10+c.changes).joinedSince(viewOf(c.before, 10)))
		})
	}
}

func TestCanHaveQuorum(t *testing.T) {
	const pair = "nodelist {\n node {\n name: a\n }\n node {\n name: b\n }\n}\n"
	for name, c := range map[string]struct {
		quorum, part string
		want         bool
	}{
		"both nodes":              {"", "ab", true},
		"one of two":              {"", "a", false},
		"one with the QDevice":    {"device {\n model: net\n votes: 1\n }", "a", true},
		"the QDevice alone":       {"device {\n model: net\n votes: 1\n }", "", false},
		"one with two_node":       {"two_node: 1", "b", true},
		"no node, even with that": {"two_node: 1", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			v := view{online: map[string]bool{"a": true, "b": true}}
			v.corosync = hacfg.ParseCorosync([]byte(pair + "quorum {\n " + c.quorum + "\n}\n"))
			require.Equal(t, c.want, v.canHaveQuorum(func(node string) bool { return strings.Contains(c.part, node) }))
		})
	}
}
