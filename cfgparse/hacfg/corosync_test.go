package hacfg

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCorosync(t *testing.T) {
	require.Equal(t, 8030*time.Millisecond, Corosync{}.Detection(3), "7.98 s were measured on a real cluster")
	c := ParseCorosync([]byte("quorum {\n device {\n  net {\n  }\n }\n}\ntotem {\n interface {\n }\n token: 1000 # short\n token_coefficient: 0\n}\n}\n"))
	require.True(t, c.QDevice)
	require.Equal(t, 12*time.Second, c.Detection(9), "the server of the QDevice waits that long")
	c.QDevice = false
	require.Equal(t, 2200*time.Millisecond, c.Detection(9))
	require.Equal(t, 10400*time.Millisecond, c.Hang(9))
	require.Equal(t, 14460*time.Millisecond, Corosync{QDevice: true}.Detection(4), "the vote comes on top")
	require.Greater(t, Corosync{}.Hang(5), 16300*time.Millisecond, "measured when two of five nodes died")
}

func TestCorosyncAsPeopleSaveIt(t *testing.T) {
	const clean = "quorum {\n  two_node: 1\n}\nnodelist {\n  node {\n    name: b\n    nodeid: 2\n    quorum_votes: 3\n  }\n" +
		"  node {\n    nodeid: 1\n    ring0_addr: a\n  }\n  node {\n    name: c\n    nodeid: 7\n  }\n}\ntotem {\n  token: 1000\n}\n"
	for _, text := range []string{
		clean, "\ufeff" + clean, strings.TrimSpace(clean), strings.ReplaceAll(clean, "\n", "\r\n"), strings.ReplaceAll(clean, "  ", "\t"),
		strings.ReplaceAll(clean, ": ", ":"), strings.ReplaceAll(clean, " {", "{"), clean + "# quorum { two_node: 0 }\n",
	} {
		c := ParseCorosync([]byte(text))
		setting, line := c.Split()
		require.Equal(t, "two_node: 1", setting, text)
		require.Equal(t, 2, line, text)
		require.True(t, c.WaitForAll(), text)
		require.Equal(t, "a", c.FirstNode(), text)
		require.Equal(t, []int{1, 3}, []int{c.Votes("a"), c.Votes("b")}, text)
		require.Equal(t, 3630*time.Millisecond, c.Detection(0), text)
	}
}

func TestAddressesOfANodeAreReadFromCorosync(t *testing.T) {
	const text = `logging {
  debug: off
}
nodelist {
  node {
    name: node1
    nodeid: 1
    ring0_addr: 10.0.0.1
    ring1_addr: fd00::1
  }
  node {
    ring0_addr: 10.0.0.2
    ring1_addr: node2-ring1 # a host name
    ring2_addr:   ::ffff:10.1.0.2
    name: node2
  }
}
totem {
  interface {
    linknumber: 0
  }
}
`
	for node, want := range map[string][]string{
		"node1": {"10.0.0.1", "fd00::1"}, "node2": {"10.0.0.2", "10.1.0.2"}, "node3": nil, "": nil,
	} {
		var got []string
		for _, a := range ParseCorosync([]byte(text)).Addresses[node] {
			got = append(got, a.String())
		}
		require.Equal(t, want, got, node)
	}
	require.Empty(t, ParseCorosync([]byte("}\nnode {\n}\n}")).Addresses)
}
