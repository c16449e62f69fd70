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
	running  = stray.Copy{Here: "here", Owner: "owner", State: ha.RunStateRunning}
	empty    = stray.Copy{Here: "here", Owner: "owner", State: ha.RunStateEmpty, Leftover: true}
	received = stray.Copy{Here: "here", Owner: "owner", State: ha.RunStatePaused, Leftover: true}
	source   = stray.Copy{Here: "here", Owner: "here", State: ha.RunStateHanded, Migration: ha.Migration{From: "here"}}
)

func wasPaused(c stray.Copy) stray.Copy {
	c.Migration.Paused = true
	return c
}

func TestVerdicts(t *testing.T) {
	intact := voided(answer("target", ha.RoleIncoming, ha.RunStatePaused))
	for name, c := range map[string]struct {
		copy     stray.Copy
		evidence stray.Evidence
		verdict  stray.Verdict
		with     string
	}{
		"the only copy":                {running, complete(), stray.Reclaim, ""},
		"answers are outstanding":      {running, stray.Evidence{OwnerAnswered: true}, stray.Wait, ""},
		"the owner runs it":            {running, complete(answer("owner", ha.RoleOwn, "")), stray.Kill, "owner"},
		"the owner starts it":          {running, complete(answer("owner", ha.RoleStarting, "")), stray.Wait, "owner"},
		"the owner has handed it over": {running, complete(answer("owner", ha.RoleOwn, ha.RunStateHanded)), stray.Reclaim, ""},
		"the lost owner ran it":        {running, complete(offline("owner", ha.RoleOwn, true)), stray.Wait, "owner"},
		"a stray on an earlier node":   {running, complete(answer("a", ha.RoleStray, ha.RunStateRunning)), stray.Kill, "a"},
		"a stray on a later node":      {running, complete(answer("z", ha.RoleStray, ha.RunStateRunning)), stray.Wait, "z"},
		"another node claims it":       {running, complete(stray.Listing{Node: "a", Claimed: true}), stray.Wait, "a"},

		"an empty QEMU":                 {empty, complete(), stray.Kill, "owner"},
		"its source has gone on":        {received, complete(answer("owner", ha.RoleOwn, "")), stray.Kill, "owner"},
		"its source may have gone on":   {received, complete(), stray.Kill, "owner"},
		"its source is still to resume": {received, complete(answer("owner", ha.RoleOwn, ha.RunStateHanded)), stray.Wait, "owner"},
		"the last copy of a paused VM":  {wasPaused(received), complete(), stray.Reclaim, ""},

		"the target has never run":      {source, complete(intact), stray.Resume, "target"},
		"that is a stale list":          {source, complete(voided(online("target", ha.RoleIncoming, ha.RunStatePaused))), stray.Wait, "target"},
		"its QEMU has not answered yet": {source, complete(voided(answer("target", ha.RoleIncoming, ""))), stray.Wait, "target"},
		"the target may still resume":   {source, complete(answer("target", ha.RoleIncoming, ha.RunStatePaused)), stray.Kill, ""},
		"the target has lost its copy":  {source, complete(), stray.Kill, ""},
		"a third node runs it":          {source, complete(intact, answer("z", ha.RoleStray, ha.RunStateRunning)), stray.Kill, "z"},
		"the source of a paused VM":     {wasPaused(source), complete(intact), stray.Keep, ""},
	} {
		verdict, with := stray.Judge(c.copy, c.evidence)
		require.Equal(t, c.verdict, verdict, name)
		require.Equal(t, c.with, with, name)
	}
}

func TestNoStaleListingLeadsToAKillOrAResume(t *testing.T) {
	roles := []ha.Role{ha.RoleOwn, ha.RoleStarting, ha.RoleIncoming, ha.RoleMoving, ha.RoleStray}
	states := []string{"", ha.RunStateRunning, ha.RunStatePaused, ha.RunStateEmpty, ha.RunStateHanded}
	for _, c := range []stray.Copy{running, empty, received, source} {
		for _, role := range roles {
			for _, state := range states {
				stale := []stray.Listing{online("a", role, state), voided(online("owner", role, state))}
				verdict, _ := stray.Judge(c, stray.Evidence{Listings: stale})
				require.Equal(t, stray.Wait, verdict, "%+v with %+v", c, stale)
			}
		}
	}
}
