package hactl

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

func TestPolicyForAPool(t *testing.T) {
	m := policyLab()
	m.Files[store.UserFile] = "user:root@pam:1:0::::::\n\npool:shop::100::\npool:shop/web::101,200::\n"
	m.must(t, "policy add spread web --pool shop/web")
	m.must(t, "policy add retry again --pool shop")
	require.Equal(t, "spread: web\n\tpool shop/web\n\nretry: again\n\tpool shop\n\n", m.Files[policyFile])
	require.Equal(t, map[string]string{"web": "ct:200 vm:101", "again": "vm:100"}, m.appliesTo(t, ""))
	require.Contains(t, m.must(t, "policy config --type spread").stdout, "pool shop/web")

	for call, want := range map[string][]string{
		"there is no pool 'shpo'":   {"policy", "set", "web", "--pool", "shpo"},
		"it needs exactly one of":   {"policy", "set", "web", "--pool", "shop", "--all"},
		"has no property 'timeout'": {"policy", "set", "web", "--timeout", "5"},
	} {
		refused := m.call(want...)
		require.NotZero(t, refused.exit, call)
		require.Contains(t, refused.stderr, call)
	}

	m.must(t, "policy set web --tag prod")
	require.NotContains(t, m.Files[policyFile], "shop/web")
	m.Files[store.UserFile] = ""
	require.Contains(t, m.must(t, "policy list").stdout, "there is no pool 'shop'")

	m.Files[policyFile] = "spread: web\n\tpool a/b/c/d\n"
	linted := m.call("lint")
	require.NotZero(t, linted.exit)
	require.Contains(t, linted.stdout+linted.stderr, "go-policies.cfg")
}
