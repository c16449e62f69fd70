package hacfg

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

func TestUnitsAreKnownOnlyWhereTheyAreAllowed(t *testing.T) {
	const text = "unit: db@main.service\n\tstate stopped\n\nvm: 100\n\n"
	resources, problems := ParseResources("resources.cfg", []byte(text))
	require.Len(t, resources.ByID, 1)
	require.Len(t, problems, 1)

	defer func(old cfgparse.Schema) { *resourcesSchema = old }(*resourcesSchema)
	AllowUnits()
	resources, problems = ParseResources("resources.cfg", []byte(text))
	require.Empty(t, problems)
	require.Equal(t, ha.RequestStopped, resources.ByID["unit:db@main.service"].State)
	written, err := resources.Write()
	require.NoError(t, err)
	require.Equal(t, text, string(written))

	require.NoError(t, resources.Add(`unit:srv-a\x2db.mount`, nil))
	for _, name := range []string{"web", "db@.service", "../x.service", "a:b.service", "a,b.service", strings.Repeat("a", 250) + ".service"} {
		require.Error(t, resources.Add(ha.SID("unit:"+name), nil), name)
	}
	require.Error(t, resources.Add("vm:web.service", nil))
}

func TestInstanceInAPolicyHasNoMark(t *testing.T) {
	file, problems := ParsePolicies("go-policies.cfg", []byte("order: shop\n\tservices unit:db@deadbeef.service\n"))
	require.Empty(t, problems)
	require.Equal(t, []Named{{SID: "unit:db@deadbeef.service"}}, file.List[0].Services)
}
