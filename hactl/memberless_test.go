package hactl_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const restartPmxcfs = "run 'systemctl restart pve-cluster' on that node"

func TestPmxcfsThatListsEveryNodeAsOffline(t *testing.T) {
	words := func(out string) string { return strings.Join(strings.Fields(out), " ") }

	t.Run("is named on its own node, and no other node is blamed", func(t *testing.T) {
		s := soundSite(t)
		s.offline = "node1 node2 node3"
		for _, command := range []string{"status", "status --check", "doctor", "fence status", "fence confirm node2 --yes"} {
			out, exit := s.run(command)
			require.NotZero(t, exit, command)
			require.Contains(t, words(out), "pmxcfs on node 'node1' lists every node as offline", command)
			require.Contains(t, words(out), restartPmxcfs, command)
			require.NotContains(t, out, "node2", command)
		}
	})

	t.Run("is named on the other nodes", func(t *testing.T) {
		s := soundSite(t)
		s.lrms["node2"].Answer.Memberless = true
		for _, command := range []string{"status", "doctor"} {
			out, _ := s.run(command)
			require.Contains(t, words(out), "pmxcfs on node 'node2' lists every node as offline", command)
			require.Contains(t, words(out), restartPmxcfs, command)
		}
	})
}
