package safety_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/safety"
)

func answer(node string, role ha.Role, state string) safety.Listing {
	l := online(node, role, state)
	l.Current = true
	return l
}

func voided(l safety.Listing) safety.Listing {
	l.Void = true
	return l
}

func complete(listings ...safety.Listing) safety.Evidence {
	return safety.Evidence{Listings: listings, OwnerAnswered: true, Complete: true}
}

var (
	running  = safety.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStateRunning}
	empty    = safety.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStateEmpty, Leftover: true}
	received = safety.GuestCopy{Here: "here", Owner: "owner", State: ha.RunStatePaused, Leftover: true, Migration: ha.Migration{From: "owner"}}
	source   = safety.GuestCopy{Here: "here", Owner: "here", State: ha.RunStateHanded, Migration: ha.Migration{From: "here"}}
)

func wasPaused(c safety.GuestCopy) safety.GuestCopy {
	c.Migration.Paused = true
	return c
}

func TestVerdicts(t *testing.T) {
	recovered := received
	recovered.Owner = "third"
	intact := voided(answer("target", ha.RoleIncoming, ha.RunStatePaused))
	for name, c := range map[string]struct {
		copy     safety.GuestCopy
		evidence safety.Evidence
		verdict  safety.Verdict
		with     string
	}{
		"the only copy":                {running, complete(), safety.VerdictReclaim, ""},
		"answers are outstanding":      {running, safety.Evidence{OwnerAnswered: true}, safety.VerdictWait, ""},
		"the owner runs it":            {running, complete(answer("owner", ha.RoleOwn, "")), safety.VerdictKill, "owner"},
		"the owner starts it":          {running, complete(answer("owner", ha.RoleStarting, "")), safety.VerdictWait, "owner"},
		"the owner has handed it over": {running, complete(answer("owner", ha.RoleOwn, ha.RunStateHanded)), safety.VerdictReclaim, ""},
		"the lost owner ran it":        {running, complete(offline("owner", ha.RoleOwn, true)), safety.VerdictWait, "owner"},
		"a stray on an earlier node":   {running, complete(answer("a", ha.RoleStray, ha.RunStateRunning)), safety.VerdictKill, "a"},
		"a stray on a later node":      {running, complete(answer("z", ha.RoleStray, ha.RunStateRunning)), safety.VerdictWait, "z"},
		"another node claims it":       {running, complete(safety.Listing{Node: "a", Claimed: true}), safety.VerdictWait, "a"},

		"an empty QEMU":                 {empty, complete(), safety.VerdictKill, "owner"},
		"its source has gone on":        {received, complete(answer("owner", ha.RoleOwn, "")), safety.VerdictKill, "owner"},
		"its source may have gone on":   {received, complete(), safety.VerdictKill, "owner"},
		"its source is still to resume": {received, complete(answer("owner", ha.RoleOwn, ha.RunStateHanded)), safety.VerdictWait, "owner"},
		"the last copy of a paused VM":  {wasPaused(received), complete(), safety.VerdictReclaim, ""},
		"its source was fenced":         {wasPaused(recovered), complete(), safety.VerdictKill, "third"},

		"the target has never run":      {source, complete(intact), safety.VerdictResume, "target"},
		"that is a stale list":          {source, complete(voided(online("target", ha.RoleIncoming, ha.RunStatePaused))), safety.VerdictWait, "target"},
		"its QEMU has not answered yet": {source, complete(voided(answer("target", ha.RoleIncoming, ""))), safety.VerdictWait, "target"},
		"the target may still resume":   {source, complete(answer("target", ha.RoleIncoming, ha.RunStatePaused)), safety.VerdictKill, ""},
		"the target has lost its copy":  {source, complete(), safety.VerdictKill, ""},
		"a third node runs it":          {source, complete(intact, answer("z", ha.RoleStray, ha.RunStateRunning)), safety.VerdictKill, "z"},
		"the source of a paused VM":     {wasPaused(source), complete(intact), safety.VerdictKeep, ""},
	} {
		verdict, with := safety.JudgeCopy(c.copy, c.evidence)
		require.Equal(t, c.verdict, verdict, name)
		require.Equal(t, c.with, with, name)
	}
}

func TestStaleListingLeadsToNoKillOrResume(t *testing.T) {
	roles := []ha.Role{ha.RoleOwn, ha.RoleStarting, ha.RoleIncoming, ha.RoleMoving, ha.RoleStray}
	states := []string{"", ha.RunStateRunning, ha.RunStatePaused, ha.RunStateEmpty, ha.RunStateHanded}
	for _, c := range []safety.GuestCopy{running, empty, received, source} {
		for _, role := range roles {
			for _, state := range states {
				stale := []safety.Listing{online("a", role, state), voided(online("owner", role, state))}
				verdict, _ := safety.JudgeCopy(c, safety.Evidence{Listings: stale})
				require.Equal(t, safety.VerdictWait, verdict, "%+v with %+v", c, stale)
			}
		}
	}
}
