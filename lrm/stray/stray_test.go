package stray_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/stray"
)

func online(node string, role ha.Role, state string) stray.Listing {
	return stray.Listing{Presence: ha.Presence{Role: role, State: state}, Node: node, Online: true}
}

func offline(node string, role ha.Role, silent bool) stray.Listing {
	return stray.Listing{Presence: ha.Presence{Role: role}, Node: node, Silent: silent}
}

func TestWhichListingHoldsBackAStart(t *testing.T) {
	for name, c := range map[string]struct {
		listing stray.Listing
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
		require.Equal(t, c.holds, stray.Holder([]stray.Listing{c.listing}, -1) == "n", name)
	}
	require.Empty(t, stray.Holder(nil, 0))
	require.Equal(t, "n", stray.Holder([]stray.Listing{online("n", ha.RoleMoving, ha.RunStateEmpty)}, 0), "it has not said so since")
}

func TestVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		migrated bool
		others   []stray.Listing
		verdict  stray.Verdict
		with     string
	}{
		"the only copy":                {false, nil, stray.Reclaim, ""},
		"the owner runs it":            {false, []stray.Listing{online("owner", ha.RoleOwn, "")}, stray.Stop, "owner"},
		"the owner starts it":          {false, []stray.Listing{online("owner", ha.RoleStarting, "")}, stray.Wait, "owner"},
		"the owner has handed it over": {true, []stray.Listing{online("owner", ha.RoleMoving, ha.RunStateHanded)}, stray.Reclaim, ""},
		"the lost owner ran it":        {false, []stray.Listing{offline("owner", ha.RoleOwn, false)}, stray.Stop, "owner"},
		"the lost owner sent it here":  {true, []stray.Listing{offline("owner", ha.RoleOwn, false)}, stray.Wait, "owner"},
		"a stray on an earlier node":   {false, []stray.Listing{online("a", ha.RoleStray, ha.RunStateRunning)}, stray.Stop, "a"},
		"a stray on a later node":      {false, []stray.Listing{online("z", ha.RoleStray, ha.RunStateRunning)}, stray.Wait, "z"},
	} {
		verdict, with := stray.Judge(stray.Guest{Here: "here", Owner: "owner", Migrated: c.migrated}, c.others)
		require.Equal(t, c.verdict, verdict, name)
		require.Equal(t, c.with, with, name)
	}
}
