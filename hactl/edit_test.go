package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
)

// The content of the file after a call.
func TestEdits(t *testing.T) {
	const apart = "resource-affinity: r2\n\taffinity negative\n\tresources ct:200,vm:101\n\n"
	const rules = "node-affinity: r1\n\tnodes node1\n\tresources vm:100\n\tstrict 1\n\n" + apart
	for args, want := range map[string]string{
		"add 102 --state stopped --max_restart 3": "vm: 100\n\nvm: 101\n\nct: 200\n\nvm: 102\n\tmax_restart 3\n\tstate stopped\n\n",
		"set ct:200 --failback 0 --comment 50%":   "vm: 100\n\nvm: 101\n\nct: 200\n\tcomment 50%\n\tfailback 0\n\n",
		"set 101 --state enabled":                 "vm: 100\n\nvm: 101\n\tstate enabled\n\nct: 200\n\n",
		"remove 101":                              "vm: 100\n\nct: 200\n\n",
		"rules set node-affinity r1 --nodes node2:1,node1 --delete strict": "node-affinity: r1\n\tnodes node1,node2:1\n\tresources vm:100\n\n" +
			"resource-affinity: r2\n\taffinity negative\n\tresources ct:200,vm:101\n\n",
		"rules set resource-affinity r2 --disable 1": strings.Replace(rules, "r2\n", "r2\n\tdisable\n", 1),
		"rules remove r1": apart,
		"rules add node-affinity r3 --resources ct:200 --nodes node3 --disable": rules + "node-affinity: r3\n\tdisable\n\tnodes node3\n\tresources ct:200\n\n",
		"crm-command stop 100 0":                     "stop vm:100 0\n",
		"crm-command arm-ha":                         "arm-ha\n",
		"crm-command disarm-ha ignore":               "disarm-ha ignore\n",
		"crm-command node-maintenance disable node2": "disable-node-maintenance node2\n",
		"crm-command node-maintenance enable node2":  "enable-node-maintenance node2\n",
	} {
		t.Run(args, func(t *testing.T) {
			m := lab()
			m.Files["ha/rules.cfg"] = rules
			file := "ha/resources.cfg"
			switch word, _, _ := strings.Cut(args, " "); word {
			case "rules":
				file = "ha/rules.cfg"
			case "crm-command":
				file = "ha/crm_commands"
			}
			require.Equal(t, answer{}, m.call(strings.Fields(args)...))
			require.Equal(t, want, m.Files[file])
		})
	}
}

// A removed resource is also removed from the rules, and rules without resources are
// deleted.
func TestRemovedResourceLeavesTheRules(t *testing.T) {
	m := lab()
	const rules = "node-affinity: r1\n\tnodes node1\n\tresources vm:100\n\nnode-affinity: r2\n\tnodes node1\n\tresources ct:200,vm:100\n\n"
	m.Files["ha/rules.cfg"] = rules
	require.Zero(t, m.call("remove", "vm:100", "--purge", "0").exit)
	require.Equal(t, rules, m.Files["ha/rules.cfg"])
	m.Files["ha/resources.cfg"] = "vm: 100\n\n"
	require.Zero(t, m.call("remove", "vm:100").exit)
	require.Equal(t, "node-affinity: r2\n\tnodes node1\n\tresources ct:200\n\n", m.Files["ha/rules.cfg"])
}

func TestGroups(t *testing.T) {
	m := lab()
	m.Files["ha/groups.cfg"] = "group: g1\n\tcomment c\n\tnodes node2:1,node1\n\trestricted 1\n\n"
	m.Files["ha/resources.cfg"] = "vm: 100\n\tgroup g1\n\tstate started\n\nvm: 101\n\tgroup gone\n\n"
	require.Equal(t, answer{stdout: "group: g1\n\tcomment c\n\tnodes node2:1,node1\n\trestricted 1\n\n"}, m.call("groupconfig"))
	require.Equal(t, answer{
		stdout: "vm:100\n\tgroup g1\n\tstate started\n\nvm:101\n\tgroup gone\n\n",
		stderr: "error: property 'group' - group 'gone' does not exist\n",
	}, m.call("config"))

	for args, want := range map[string]string{
		"groupremove g1":              "delete ha group failed: ha group is used by service 'vm:100'\n",
		"groupadd g1 --nodes node1":   "create ha group failed: ha group ID 'g1' already defined\n",
		"groupset g9 --nofailback 1":  "update ha group failed: no such ha group 'g9'\n",
		"groupset g1 --digest abc":    "update ha group failed: detected modified configuration - file changed by other user? Try again.\n",
		"set vm:100 --group g9":       "HA group 'g9' does not exist\n",
		"rules set node-affinity r x": "400 too many arguments\nha-manager rules set <type> <rule> [OPTIONS]\n",

		"rules add node-affinity r1 --resources vm:100 --nodes node1": "cannot create ha rule: ha groups have not been migrated yet\n",
	} {
		require.Equal(t, answer{stderr: want, exit: cli.ExitFailed}, m.call(strings.Fields(args)...), args)
	}

	require.Zero(t, m.call("groupadd", "g2", "--nodes", "node3", "--nofailback").exit)
	require.Zero(t, m.call("groupset", "g1", "--delete", "comment", "--restricted", "0").exit)
	require.Zero(t, m.call("set", "vm:100", "--group", "g2").exit)
	require.Zero(t, m.call("groupremove", "g1").exit)
	require.Equal(t, "group: g2\n\tnodes node3\n\tnofailback 1\n\n", m.Files["ha/groups.cfg"])
	require.Contains(t, m.call("rules", "list", "--output-format", "json").stdout, `"rule":"ha-group-g2"`, "a group is shown as the rule it stands for")
}
