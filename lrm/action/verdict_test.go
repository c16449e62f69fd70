package action_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

func answer(node string, role ha.Role, state string) action.Listing {
	l := online(node, role, state)
	l.Current = true
	return l
}

func voided(l action.Listing) action.Listing {
	l.Void = true
	return l
}

func complete(listings ...action.Listing) action.Evidence {
	return action.Evidence{Listings: listings, OwnerAnswered: true, Complete: true}
}

var (
	running  = action.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStateRunning}
	empty    = action.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStateEmpty, Leftover: true}
	received = action.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStatePaused, Leftover: true, Migration: ha.Migration{From: "owner"}}
	source   = action.GuestCopy{Here: "here", Owner: "here", State: ha.RunStateHanded, Migration: ha.Migration{From: "here"}}
)

func wasPaused(c action.GuestCopy) action.GuestCopy {
	c.Migration.Paused = true
	return c
}

func TestVerdicts(t *testing.T) {
	recovered := received
	recovered.Owner = "third"
	intact := voided(answer("target", ha.RoleIncoming, ha.RunStatePaused))
	for name, c := range map[string]struct {
		copy     action.GuestCopy
		evidence action.Evidence
		verdict  action.Verdict
		with     string
	}{
		"the only copy":                {running, complete(), action.VerdictReclaim, ""},
		"answers are outstanding":      {running, action.Evidence{OwnerAnswered: true}, action.VerdictWait, ""},
		"the owner runs it":            {running, complete(answer("owner", ha.RoleOwn, "")), action.VerdictKill, "owner"},
		"the owner starts it":          {running, complete(answer("owner", ha.RoleStarting, "")), action.VerdictWait, "owner"},
		"the owner has handed it over": {running, complete(answer("owner", ha.RoleOwn, ha.RunStateHanded)), action.VerdictReclaim, ""},
		"the lost owner ran it":        {running, complete(offline("owner", ha.RoleOwn, true)), action.VerdictWait, "owner"},
		"a stray on an earlier node":   {running, complete(answer("a", ha.RoleStray, ha.RunStateRunning)), action.VerdictKill, "a"},
		"a stray on a later node":      {running, complete(answer("z", ha.RoleStray, ha.RunStateRunning)), action.VerdictWait, "z"},
		"another node claims it":       {running, complete(action.Listing{Node: "a", Claimed: true}), action.VerdictWait, "a"},

		"an empty QEMU":                 {empty, complete(), action.VerdictKill, "owner"},
		"its source has gone on":        {received, complete(answer("owner", ha.RoleOwn, "")), action.VerdictKill, "owner"},
		"its source may have gone on":   {received, complete(), action.VerdictKill, "owner"},
		"its source is still to resume": {received, complete(answer("owner", ha.RoleOwn, ha.RunStateHanded)), action.VerdictWait, "owner"},
		"the last copy of a paused VM":  {wasPaused(received), complete(), action.VerdictReclaim, ""},
		"its source was fenced":         {wasPaused(recovered), complete(), action.VerdictKill, "third"},

		"the target has never run":      {source, complete(intact), action.VerdictResume, "target"},
		"that is a stale list":          {source, complete(voided(online("target", ha.RoleIncoming, ha.RunStatePaused))), action.VerdictWait, "target"},
		"its QEMU has not answered yet": {source, complete(voided(answer("target", ha.RoleIncoming, ""))), action.VerdictWait, "target"},
		"the target may still resume":   {source, complete(answer("target", ha.RoleIncoming, ha.RunStatePaused)), action.VerdictKill, ""},
		"the target has lost its copy":  {source, complete(), action.VerdictKill, ""},
		"a third node runs it":          {source, complete(intact, answer("z", ha.RoleStray, ha.RunStateRunning)), action.VerdictKill, "z"},
		"the source of a paused VM":     {wasPaused(source), complete(intact), action.VerdictKeep, ""},
	} {
		verdict, with := action.JudgeCopy(c.copy, c.evidence)
		require.Equal(t, c.verdict, verdict, name)
		require.Equal(t, c.with, with, name)
	}
}

func TestStaleListingLeadsToNoKillOrResume(t *testing.T) {
	roles := []ha.Role{ha.RoleOwn, ha.RoleStarting, ha.RoleIncoming, ha.RoleMoving, ha.RoleStray}
	states := []string{"", ha.RunStateRunning, ha.RunStatePaused, ha.RunStateEmpty, ha.RunStateHanded}
	for _, c := range []action.GuestCopy{running, empty, received, source} {
		for _, role := range roles {
			for _, state := range states {
				stale := []action.Listing{online("a", role, state), voided(online("owner", role, state))}
				verdict, _ := action.JudgeCopy(c, action.Evidence{Listings: stale})
				require.Equal(t, action.VerdictWait, verdict, "%+v with %+v", c, stale)
			}
		}
	}
}
