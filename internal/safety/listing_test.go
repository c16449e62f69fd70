package safety_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/safety"
)

func online(node string, role ha.Role, state string) safety.Listing {
	return safety.Listing{Presence: ha.Presence{Role: role, State: state}, Node: node, Online: true}
}

func offline(node string, role ha.Role, silent bool) safety.Listing {
	return safety.Listing{Presence: ha.Presence{Role: role}, Node: node, Silent: silent}
}

func TestListingHoldsBackStart(t *testing.T) {
	for name, c := range map[string]struct {
		listing safety.Listing
		holds   bool
	}{
		"it runs there":                    {online("n", ha.RoleOwn, ""), true},
		"it is being started":              {online("n", ha.RoleStarting, ""), true},
		"a stray":                          {online("n", ha.RoleStray, ha.RunStateRunning), true},
		"a stray that is paused":           {online("n", ha.RoleStray, "paused"), true},
		"QEMU does not answer":             {online("n", ha.RoleMoving, ha.RunStateUnknown), true},
		"it may arrive at any moment":      {online("n", ha.RoleIncoming, ha.RunStateEmpty), true},
		"the rest of a failed migration":   {online("n", ha.RoleMoving, ha.RunStateEmpty), false},
		"the rest of a migration":          {online("n", ha.RoleMoving, ha.RunStateHanded), false},
		"a node that was fenced":           {offline("n", ha.RoleOwn, false), false},
		"a node that nobody had to fence":  {offline("n", ha.RoleStray, false), true},
		"that node after the time to die":  {offline("n", ha.RoleStray, true), false},
		"the lost target of its migration": {offline("n", ha.RoleIncoming, false), true},
	} {
		require.Equal(t, c.holds, safety.Holder([]safety.Listing{c.listing}, -1) == "n", name)
	}
	require.Empty(t, safety.Holder(nil, 0))
	require.Equal(t, "n", safety.Holder([]safety.Listing{online("n", ha.RoleMoving, ha.RunStateEmpty)}, 0), "it has not said so since")
}
