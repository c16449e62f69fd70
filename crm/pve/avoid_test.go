package pve_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/nodes"
)

// With the real environment, a master moves a guest only if a rule says to
// avoid its node, and never to another node to avoid.
func TestMasterKeepsGuestsOffTheNodesToAvoid(t *testing.T) {
	for avoided, strict := range map[string]string{
		"node1": "", "node2": "\tstrict 1\n", "node1,node2": "\tstrict 1\n", "node1,node3": "", "node2,node3": "",
	} {
		t.Run(avoided, func(t *testing.T) {
			w := nodes.New(t)
			files := w.Cluster.Node("node1")
			write := func(name, text string) { require.NoError(t, files.Replace(name, []byte(text)), name) }
			require.NoError(t, files.Unlink(store.GroupsFile))
			write(store.ResourcesFile, "vm: 101\n\n") // on node1
			write(store.RulesFile, "node-affinity: off\n\taffinity negative\n\tnodes "+avoided+"\n\tresources vm:101\n"+strict)
			for _, node := range w.Nodes() {
				status := ha.LRMStatus{Mode: ha.ModeActive, State: ha.LRMWaitForAgentLock, Timestamp: ha.Epoch(nodes.Epoch.Unix())}
				write(store.LRMStatusFile(node), string(status.Encode()))
			}
			master := crm.New(w.CRM("node1"), crm.Config{})
			for rounds := 0; rounds < 6; {
				if master.State() == ha.CRMMaster { // no other daemon answers its sync barrier, so that takes a while
					rounds++
				}
				alive, err := master.Iterate()
				require.NoError(t, err)
				require.True(t, alive)
			}
			ms, err := w.CRM("node1").ReadManagerStatus()
			require.NoError(t, err)
			s := ms.ServiceStatus["vm:101"]
			require.Equal(t, strings.Contains(avoided, "node1"), s.Target != "", "it has a reason to move")
			if s.Target != "" {
				require.NotContains(t, avoided, s.Target)
			}
		})
	}
}
