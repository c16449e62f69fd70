package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/release"
)

// A node that is too old for a setting removes it with its next edit, or does the
// opposite as master. So settings that a node does not support are rejected.
func TestCommandsRefuseFeaturesOfNewerNodes(t *testing.T) {
	for args, since := range map[string]string{
		"crm-command disarm-ha freeze":           "9.1.7",
		"add vm:102 --auto-rebalance 0":          "9.1.14",
		"set vm:100 --auto-rebalance 0":          "9.1.14",
		"set vm:100 --comment x":                 "",
		"rules set node-affinity r1 --comment x": "",
		"rules add node-affinity new --nodes node3 --resources vm:101 --affinity negative": "9.2.6",
		"rules set node-affinity r1 --affinity negative":                                   "9.2.6",
		"rules add resource-affinity new --resources vm:100,vm:101 --affinity negative":    "",
	} {
		t.Run(args, func(t *testing.T) {
			for _, version := range []string{"", "8.4.14", "9.1.13", "9.2.6"} {
				m := lab()
				m.Files["ha/rules.cfg"] = "node-affinity: r1\n\tnodes node1\n\tresources vm:100\n\n"
				m.Versions = map[string]string{"node1": "9.2.11", "node3": version}
				before := m.Files["ha/resources.cfg"] + m.Files["ha/rules.cfg"] + m.Files["ha/crm_commands"]
				a := m.call(strings.Fields(args)...)
				if version == "" || release.AtLeast(version, since) { // an unknown release does not count as too old
					require.Zero(t, a.exit, a.stderr)
					continue
				}
				require.NotZero(t, a.exit)
				require.Contains(t, a.stderr, "came with pve-manager "+since+", and ")
				require.Contains(t, a.stderr, "node 'node3' has pve-manager "+version)
				require.Equal(t, before, m.Files["ha/resources.cfg"]+m.Files["ha/rules.cfg"]+m.Files["ha/crm_commands"])
			}
		})
	}
}

// Proxmox VE 8 has groups and no rules. So the first group can be created there, as
// with the Perl command of that release.
func TestFirstGroupWhereANodeIsTooOldForRules(t *testing.T) {
	m := lab()
	m.Files["ha/groups.cfg"] = ""
	const gone = "ha groups have been migrated to rules"
	for _, version := range []string{"", "9.0.0"} {
		m.Versions = map[string]string{"node3": version}
		for _, args := range []string{"groupadd first --nodes node1", "groupconfig", "set vm:100 --group first", "add vm:102 --group first"} {
			require.Contains(t, m.call(strings.Fields(args)...).stderr, gone, args)
		}
	}
	m.Versions["node3"] = "8.4.14"
	require.Empty(t, m.call("groupconfig"))
	for _, args := range []string{"groupadd first --nodes node1", "set vm:100 --group first", "add vm:102 --group first"} {
		a := m.call(strings.Fields(args)...)
		require.Zero(t, a.exit, a.stderr)
	}
	require.Contains(t, m.Files["ha/groups.cfg"], "group: first\n")
	require.Equal(t, 2, strings.Count(m.Files["ha/resources.cfg"], "\tgroup first\n"))
}

// Our daemons support it even on an old node, and report this in their status.
func TestDisarmWhereOldNodesRunOurDaemons(t *testing.T) {
	m := lab()
	m.Versions = map[string]string{"node3": "8.4.14"}
	m.Files["nodes/node3/lrm_status"] = `{"mode":"active","release":"5.2.5","results":{},"state":"active","timestamp":1}`
	require.Zero(t, m.call("crm-command", "disarm-ha", "freeze").exit)
}

func TestLintNamesWhatNodesAreTooOldFor(t *testing.T) {
	m := lab()
	m.Files["ha/resources.cfg"] = "vm: 100\n\tauto-rebalance 0\n\nvm: 101\n\tauto-rebalance 1\n\n"
	m.Files["ha/rules.cfg"] = "node-affinity: off\n\tnodes node1\n\tresources vm:100\n\taffinity negative\n\n"
	m.Files["datacenter.cfg"] = "crs: ha=static,ha-auto-rebalance=1,ha-auto-rebalance-threshold=30\n"
	findings := func() (found []string) {
		for line := range strings.Lines(m.call("lint").stdout) {
			if strings.Contains(line, "came with pve-manager") {
				found = append(found, strings.TrimSpace(line))
			}
		}
		return found
	}
	m.Versions = map[string]string{"node1": "9.2.11", "node2": "9.2.11", "node3": "9.1.9"}
	require.Equal(t, []string{
		"/etc/pve/ha/resources.cfg:1: the property 'auto-rebalance' of resources came with pve-manager 9.1.14, and node 'node3' has pve-manager 9.1.9:" +
			" as master it still moves the resource for balancing, and it removes the line when it changes the file",
		"/etc/pve/ha/rules.cfg:1: the property 'affinity' of node affinity rules came with pve-manager 9.2.6, and node 'node3' has pve-manager 9.1.9:" +
			" as master it moves resources to the nodes that they should avoid, and it removes the line when it changes the file",
		"/etc/pve/datacenter.cfg: limits of automatic balancing in percent came with pve-manager 9.1.14, and node 'node3' has pve-manager 9.1.9:" +
			" until it is upgraded it reads them as fractions, so a limit of 30 is never exceeded",
	}, findings())
	m.Versions["node3"] = "8.4.14"
	const unruled = "/etc/pve/ha/rules.cfg: affinity rules came with pve-manager 9.0.0~16, and node 'node3' has pve-manager 8.4.14:" +
		" as master it places resources without any rule"
	require.Contains(t, findings(), unruled)
	m.Files["nodes/node3/lrm_status"] = `{"mode":"active","release":"5.2.5","results":{},"state":"active","timestamp":1}`
	require.NotContains(t, findings(), unruled, "our daemons know rules on every release")
	m.Versions["node3"] = ""
	require.Len(t, findings(), 1, "the master has to choose a reading")
	m.Versions["node3"] = "9.2.6"
	require.Empty(t, findings())
}
