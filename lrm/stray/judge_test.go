package stray_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/stray"
)

func answer(node string, role ha.Role, state string) stray.Listing {
	l := online(node, role, state)
	l.Current = true
	return l
}

func voided(l stray.Listing) stray.Listing {
	l.Void = true
	return l
}

func complete(listings ...stray.Listing) stray.Evidence {
	return stray.Evidence{Listings: listings, OwnerAnswered: true, Complete: true}
}

var (
	running  = stray.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStateRunning}
	empty    = stray.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStateEmpty, Leftover: true}
	received = stray.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStatePaused, Leftover: true}
	source   = stray.GuestCopy{Here: "here", Owner: "here", State: ha.RunStateHanded, Migration: ha.Migration{From: "here"}}
)

func wasPaused(c stray.GuestCopy) stray.GuestCopy {
	c.Migration.Paused = true
	return c
}

func TestVerdicts(t *testing.T) {
	intact := voided(answer("target", ha.RoleIncoming, ha.RunStatePaused))
	for name, c := range map[string]struct {
		copy     stray.GuestCopy
		evidence stray.Evidence
		verdict  stray.Verdict
		with     string
	}{
		"the only copy":                {running, complete(), stray.VerdictReclaim, ""},
		"answers are outstanding":      {running, stray.Evidence{OwnerAnswered: true}, stray.VerdictWait, ""},
		"the owner runs it":            {running, complete(answer("owner", ha.RoleOwn, "")), stray.VerdictKill, "owner"},
		"the owner starts it":          {running, complete(answer("owner", ha.RoleStarting, "")), stray.VerdictWait, "owner"},
		"the owner has handed it over": {running, complete(answer("owner", ha.RoleOwn, ha.RunStateHanded)), stray.VerdictReclaim, ""},
		"the lost owner ran it":        {running, complete(offline("owner", ha.RoleOwn, true)), stray.VerdictWait, "owner"},
		"a stray on an earlier node":   {running, complete(answer("a", ha.RoleStray, ha.RunStateRunning)), stray.VerdictKill, "a"},
		"a stray on a later node":      {running, complete(answer("z", ha.RoleStray, ha.RunStateRunning)), stray.VerdictWait, "z"},
		"another node claims it":       {running, complete(stray.Listing{Node: "a", Claimed: true}), stray.VerdictWait, "a"},

		"an empty QEMU":                 {empty, complete(), stray.VerdictKill, "owner"},
		"its source has gone on":        {received, complete(answer("owner", ha.RoleOwn, "")), stray.VerdictKill, "owner"},
		"its source may have gone on":   {received, complete(), stray.VerdictKill, "owner"},
		"its source is still to resume": {received, complete(answer("owner", ha.RoleOwn, ha.RunStateHanded)), stray.VerdictWait, "owner"},
		"the last copy of a paused VM":  {wasPaused(received), complete(), stray.VerdictReclaim, ""},

		"the target has never run":      {source, complete(intact), stray.VerdictResume, "target"},
		"that is a stale list":          {source, complete(voided(online("target", ha.RoleIncoming, ha.RunStatePaused))), stray.VerdictWait, "target"},
		"its QEMU has not answered yet": {source, complete(voided(answer("target", ha.RoleIncoming, ""))), stray.VerdictWait, "target"},
		"the target may still resume":   {source, complete(answer("target", ha.RoleIncoming, ha.RunStatePaused)), stray.VerdictKill, ""},
		"the target has lost its copy":  {source, complete(), stray.VerdictKill, ""},
		"a third node runs it":          {source, complete(intact, answer("z", ha.RoleStray, ha.RunStateRunning)), stray.VerdictKill, "z"},
		"the source of a paused VM":     {wasPaused(source), complete(intact), stray.VerdictKeep, ""},
	} {
		verdict, with := stray.JudgeCopy(c.copy, c.evidence)
		require.Equal(t, c.verdict, verdict, name)
		require.Equal(t, c.with, with, name)
	}
}

func TestNoStaleListingLeadsToAKillOrAResume(t *testing.T) {
	roles := []ha.Role{ha.RoleOwn, ha.RoleStarting, ha.RoleIncoming, ha.RoleMoving, ha.RoleStray}
	states := []string{"", ha.RunStateRunning, ha.RunStatePaused, ha.RunStateEmpty, ha.RunStateHanded}
	for _, c := range []stray.GuestCopy{running, empty, received, source} {
		for _, role := range roles {
			for _, state := range states {
				stale := []stray.Listing{online("a", role, state), voided(online("owner", role, state))}
				verdict, _ := stray.JudgeCopy(c, stray.Evidence{Listings: stale})
				require.Equal(t, stray.VerdictWait, verdict, "%+v with %+v", c, stale)
			}
		}
	}
}
