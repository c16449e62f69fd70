//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/crm/rationale"
)

// The bridges are real ones, in the network namespaces of the nodes.
func TestExplainKnowsTheBridgesOfOtherNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1"})
	files, err := c.files()
	require.NoError(t, err)
	require.NoError(t, files.Write(configOf("n1", "vm:100"), []byte("net0: virtio=BC:24:11:00:00:01,bridge=vmbr7\n")))
	for _, node := range []string{"n1", "n3"} {
		require.NoError(t, c.Node(node).AddBridge("vmbr7"))
	}
	c.eventually("the bridges are known", func() (bool, error) {
		time.Sleep(time.Second) // each poll starts a process
		var e rationale.Explanation
		if err := json.Unmarshal([]byte(c.run("n2", "ha-manager", "explain", "vm:100", "--json")), &e); err != nil {
			return false, err
		}
		got := map[string]feasible.Verdict{}
		for _, v := range e.Nodes {
			got[v.Node] = v.Start.Verdict
		}
		if !maps.Equal(got, map[string]feasible.Verdict{"n1": feasible.Yes, "n2": feasible.No, "n3": feasible.Yes}) {
			return false, fmt.Errorf("it says %v", got)
		}
		return true, nil
	})
	require.Contains(t, c.run("n3", "ha-manager", "explain", "vm:100"), "to 'n3'; 'n2' is passed over")
	require.NotContains(t, c.run("n3", "ha-manager", "simulate", "--fail", "n1"), "failed on n2")

	c.run("n1", "ha-manager", "migrate", "vm:100", "n3", "--wait")
	c.eventually("the time of the move is known", func() (bool, error) {
		return strings.Contains(c.run("n3", "ha-manager", "explain", "vm:100"), " s ago)"), nil
	})
}
