package hacfg

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCorosync(t *testing.T) {
	require.Equal(t, 8030*time.Millisecond, Corosync{}.Detection(3), "7.98 s were measured on a real cluster")
	c := ParseCorosync([]byte("quorum {\n device {\n  net {\n  }\n }\n}\ntotem {\n interface {\n }\n token: 1000 # short\n token_coefficient: 0\n}\n}\n"))
	require.True(t, c.QDevice)
	require.Equal(t, 2200*time.Millisecond, c.Detection(9))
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
