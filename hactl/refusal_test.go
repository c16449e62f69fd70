package hactl

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
)

// troubled returns a cluster that has a case for every kind of error.
func troubled() *Memory {
	m := lab()
	m.Files["ha/resources.cfg"] = "vm: 100\n\nvm: 101\n\tstate ignored\n\nct: 200\n\n"
	m.Files["ha/rules.cfg"] = "node-affinity: near\n\tnodes node1\n\tresources vm:100\n\tstrict 1\n\n" +
		"resource-affinity: apart\n\taffinity negative\n\tresources vm:100,ct:200\n\n"
	m.Files["ha/manager_status"] = managerJSON(testTime,
		`"vm:100":{"node":"node1","state":"started","running":1,"uid":"a"},"ct:200":{"node":"node3","state":"error","uid":"b"}`)
	return m
}

// A rejected call prints the reason, exits with a status other than 0, and changes no
// file.
func TestRefusals(t *testing.T) {
	const failed = "400 Parameter verification failed.\n"
	for args, want := range map[string]string{
		"":                           "ERROR: no command specified\n",
		"rules":                      "ERROR: incomplete command 'ha-manager rules'\n",
		"nosuch":                     "ERROR: unknown command 'ha-manager nosuch'\n",
		"help nosuch":                "ERROR: unknown command 'nosuch'\n",
		"add":                        "400 not enough arguments\nha-manager add <sid> [OPTIONS]\n",
		"add disk:1":                 "unknown section type 'disk'\n",
		"add vm:999":                 "resource 'vm:999' does not exist in cluster\n",
		"add 999":                    "unable to detect SID from VMID - VM/CT 999 does not exist\n",
		"add vm:200":                 "resource 'vm:200' - guest with ID 200 is not a VM\n",
		"add ct:102":                 "resource 'ct:102' - guest with ID 102 is not a container\n",
		"add vm:102 --type ct":       "types does not match\n",
		"add vm:100":                 "create resource failed: ",
		"add vm:102 --group gg":      "invalid parameter 'group': ha groups have been migrated to rules\n",
		"add x":                      failed + "sid: invalid format - value does not look like a valid ha resource id\n",
		"set vm:102 --state stopped": "update resources config failed: no such resource 'vm:102'\n",
		"set vm:100 --digest abc":    "update resources config failed: detected modified configuration - file changed by other user? Try again.\n",
		"set vm:100 --delete x":      failed + "delete: invalid format - invalid configuration ID 'x'\n",
		"set vm:100 --delete xx":     "update resources config failed: no such option 'xx'\n",
		"set ct:200 --comment x":     "service 'ct:200' in error state, must be disabled and fixed first\n",
		"remove vm:102":              "cannot delete service 'vm:102', not HA managed!\n",
		"groupadd g --nodes node1":   failed + "group: invalid format - invalid configuration ID 'g'\n",
		"groupadd gg --nodes node1":  "cannot create group: ha groups have been migrated to rules\n",
		"groupset gg --nofailback 1": "cannot update group: ha groups have been migrated to rules\n",
		"groupremove gg":             "cannot delete group: ha groups have been migrated to rules\n",
		"groupconfig":                "cannot index groups: ha groups have been migrated to rules\n",
		"rules add node-affinity r1 --resources vm:100":                       failed + "oneOf[node-affinity].nodes: property is missing and it is not optional\n",
		"rules add node-affinity r1 --resources vm:100 --nodes a_b":           failed + "oneOf[node-affinity].nodes: invalid format - value does not look like a valid ha node\n",
		"rules add node-affinity r1 --resources vm:102 --nodes node1":         "create ha rule failed: cannot use unmanaged resource(s) vm:102.\n",
		"rules add node-affinity r1 --resources ct:200 --nodes node8,node9:2": "create ha rule failed: cannot use non-existent node(s) node8, node9.\n",
		"rules add node-affinity r1 --resources , --nodes node1":              "create ha rule failed: ",
		"rules add node-affinity r1 --resources vm:100 --nodes node2":         "create ha rule failed: 400 Rule 'r1' is invalid.\nresources: resource 'vm:100' is already used in another node affinity rule\n",
		"rules set node-affinity nosuch --comment x":                          "update HA rules failed: ",
		"migrate vm:101 node2":                    "resource 'vm:101' is not HA managed\n",
		"migrate ct:200 node2":                    "service 'ct:200' in error state, must be disabled and fixed first\n",
		"crm-command stop vm:100 soon":            failed + "timeout: type check ('integer') failed - got 'soon'\n",
		"crm-command stop vm:100 -- -1":           failed + "timeout: value must have a minimum value of 0\n",
		"crm-command disarm-ha now":               failed + "resource-mode: value 'now' does not have a value in the enumeration 'freeze, ignore'\n",
		"crm-command node-maintenance enable x9":  "no such cluster node 'x9'\n",
		"crm-command node-maintenance disable x9": "no such cluster node 'x9'\n",
		"simulate --fail ,":                       "400 no nodes were specified\n",
	} {
		t.Run(args, func(t *testing.T) {
			m := troubled()
			before := maps.Clone(m.Files)
			a := m.call(strings.Fields(args)...)
			require.Equal(t, cli.ExitFailed, a.exit)
			require.Empty(t, a.stdout)
			require.True(t, strings.HasPrefix(a.stderr, want), a.stderr)
			require.Equal(t, before, m.Files)
		})
	}
}

// The command is queued anyway, because the CRM rejects it, too.
func TestMoveThatRulesForbidIsReported(t *testing.T) {
	m := troubled()
	a := m.call("relocate", "100", "node3")
	require.Equal(t, answer{exit: cli.ExitFailed, stderr: `cannot relocate resource 'vm:100' to node 'node3':

- resource 'vm:100' not allowed on target node 'node3'
- resource 'ct:200' on target node 'node3' in negative affinity with resource 'vm:100'
`}, a)
	require.Equal(t, "relocate vm:100 node3\n", m.Files["ha/crm_commands"])

	m = lab()
	m.Files["ha/rules.cfg"] = "resource-affinity: together\n\taffinity positive\n\tresources vm:100,vm:101\n\n"
	m.Files["ha/manager_status"] = managerJSON(testTime,
		`"vm:100":{"node":"node1","state":"started","uid":"a"},"vm:101":{"node":"node1","state":"started","uid":"b"}`)
	require.Equal(t, answer{
		stdout: "also migrate resource 'vm:101' in positive affinity with resource 'vm:100' to target node 'node2'\n",
	}, m.call("migrate", "vm:100", "node2"))
}
