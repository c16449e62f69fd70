package hactl

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

func TestResourcesThatBelongTogether(t *testing.T) {
	m := policyLab()
	m.Files[store.RulesFile] = ""
	m.Files[store.ManagerStatusFile] = `{"master_node":"node1","node_status":{"node1":"online","node2":"online","node3":"online"}}`
	m.Files[store.ResourcesFile] = "vm: 100\n\tmax_restart 3\n\nvm: 102\n"
	m.must(t, "rules add resource-affinity apart --resources vm:100,vm:102 --affinity negative")
	m.must(t, "policy add order shop-9 --resources 102")
	before := maps.Clone(m.Files)
	for list, want := range map[string]string{
		"100": "at least two", "100,vm:100": "named twice", "100,vm:999": "does not exist", "101,100,102": "is invalid", "100,ip:192.0.2.1/24": "unknown section type",
	} {
		a := m.call("together", "add", "shop", "--resources", list)
		require.NotZero(t, a.exit, list)
		require.Contains(t, a.stderr, want)
		require.Equal(t, before, m.Files, list)
	}

	m.must(t, "together add shop --resources 101,VM:100,200")
	require.Equal(t, "vm: 100\n\tmax_restart 3\n\nvm: 102\n\nvm: 101\n\nct: 200\n\n", m.Files[store.ResourcesFile])
	require.Contains(t, m.Files[store.RulesFile], "resource-affinity: shop\n\taffinity positive\n\tresources ct:200,vm:100,vm:101\n")
	require.Regexp(t, `order: shop-2\n\tafter vm:101@\w+\n\tservices vm:100@\w+\n\norder: shop-3\n\tafter vm:101@\w+,vm:100@\w+\n\tservices ct:200\n`, m.Files[policyFile])
	require.Contains(t, m.call("together", "add", "back", "--resources", "200,101").stderr, "that would be a dependency cycle")

	listed := m.must(t, "policy list --output-format json").stdout
	require.Equal(t, 2, strings.Count(listed, `"together":"shop"`), "shop-9 has only the name of such a policy")
	require.Contains(t, m.must(t, "policy remove shop-2 --dry-run").stderr, "part of the start order of the group 'shop'")
	require.Empty(t, m.must(t, "policy remove shop-9 --dry-run").stderr)

	m.must(t, "together set shop --state stopped")
	require.Equal(t, 3, strings.Count(m.Files[store.ResourcesFile], "state stopped"))
	require.Contains(t, m.call("together", "remove", "apart").stderr, "not a rule that keeps resources together")
	m.must(t, "together remove shop")
	require.Equal(t, before[policyFile], m.Files[policyFile])
	require.Equal(t, before[store.RulesFile], m.Files[store.RulesFile])
}

func TestGroupIsListedAndMovedByItsName(t *testing.T) {
	m := watchedLab(nil)
	m.Files["nodes/node1/qemu-server/100.conf"] = "name: db\n"
	m.Files["nodes/node2/lxc/200.conf"] = "hostname: web\n"
	require.JSONEq(t, "[]", m.call("together", "list", "--output-format", "json").stdout)
	m.must(t, "together add shop --resources vm:100,ct:200")
	require.Regexp(t, `(?s)shop\W+vm:100\W+node1\W+started.*shop\W+ct:200\W+node2\W+started`, m.call("together", "list").stdout)

	m.must(t, "relocate shop node1")
	m.must(t, "migrate shop node2")
	require.Equal(t, "relocate ct:200 node1\nmigrate vm:100 node2\n", m.Files[store.CommandsFile])
	require.Equal(t, m.call("relocate", "no/name", "node1"), m.call("relocate", "unknown", "node1"))

	m.Files[store.RulesFile] = "resource-affinity: shop\n\taffinity positive\n\tresources vm:998,vm:999\n"
	require.Contains(t, m.call("together", "list").stdout, "vm:999")
	require.Contains(t, m.call("relocate", "shop", "node1").stderr, "no resource of rule 'shop' is managed")
	m.Files[store.RulesFile] += "\tdisable\n"
	require.Contains(t, m.call("relocate", "shop", "node1").stderr, "is disabled")
}
