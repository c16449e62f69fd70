package hactl

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
)

func TestResourcesThatBelongTogether(t *testing.T) {
	m := policyLab()
	m.Files[pmxcfsio.RulesFile] = ""
	m.Files[pmxcfsio.ManagerStatusFile] = `{"master_node":"node1","node_status":{"node1":"online","node2":"online","node3":"online"}}`
	m.Files[pmxcfsio.ResourcesFile] = "vm: 100\n\tmax_restart 3\n\nvm: 102\n"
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
	require.Equal(t, "vm: 100\n\tmax_restart 3\n\nvm: 102\n\nvm: 101\n\nct: 200\n\n", m.Files[pmxcfsio.ResourcesFile])
	require.Contains(t, m.Files[pmxcfsio.RulesFile], "resource-affinity: shop\n\taffinity positive\n\tresources ct:200,vm:100,vm:101\n")
	require.Regexp(t, `order: shop-2\n\tafter vm:101@\w+\n\tservices vm:100@\w+\n\norder: shop-3\n\tafter vm:101@\w+,vm:100@\w+\n\tservices ct:200\n`, m.Files[policyFile])
	require.Contains(t, m.call("together", "add", "back", "--resources", "200,101").stderr, "that would be a circle")

	m.must(t, "together set shop --state stopped")
	require.Equal(t, 3, strings.Count(m.Files[pmxcfsio.ResourcesFile], "state stopped"))
	require.Contains(t, m.call("together", "remove", "apart").stderr, "no rule that keeps resources together")
	m.must(t, "together remove shop")
	require.Equal(t, before[policyFile], m.Files[policyFile])
	require.Equal(t, before[pmxcfsio.RulesFile], m.Files[pmxcfsio.RulesFile])
}
