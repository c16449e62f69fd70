package storm

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

func TestCrashesCostNoNode(t *testing.T) {
	for _, timeouts := range []ha.Timeouts{ha.DefaultTimeouts, ha.FastTimeouts} {
		h := uneventful(8 * time.Minute)
		for i := range h.LRM {
			node := scenario.NodeName(i)
			h.Watchdogs[node] = timeouts
			for at := 200 * time.Second; at < 330*time.Second; at += 13 * time.Second {
				h.Events = append(h.Events,
					scenario.Event{At: at, Verb: "kill", Args: []string{node + "/crm"}},
					scenario.Event{At: at, Verb: "kill", Args: []string{node + "/lrm"}})
			}
		}
		r := run(t, h)
		require.Nil(t, r.Violation)
		require.Contains(t, r.Log(), "has taken over the watchdog")
		require.NotContains(t, r.Log(), "goes off")
	}
}

// A successor can stop the guests in place of a reset once it has had the lock.
func TestIsolationAfterACrash(t *testing.T) {
	for killedAt, isReset := range map[string]bool{"150": false, "205": true} {
		h, err := Decode(strings.NewReader(`node node1 native native
node node2 native native
node node3 native native
guest vm:100 node3 started
file ha/fence-options.cfg "on-isolation: stop\n"
at 200 cut 3
at ` + killedAt + " kill node3/lrm\nend 400"))
		require.NoError(t, err)
		r := run(t, h)
		require.Nil(t, r.Violation)
		require.Equal(t, isReset, strings.Contains(r.Log(), "reset by its watchdog"))
		require.Equal(t, !isReset, strings.Contains(r.Log(), "and is not reset"))
	}
}

const (
	muxVacancy    = "watchdogmux/vacancy.go"
	lrmSuccession = "lrm/internal/selffence/succession.go"
)

// successionMutations are the rules for the watchdog of a daemon that has died.
var successionMutations = []mutation{
	{
		name: "successor restarts the timeout", scenario: "crash-loop-on-an-isolated-node", breaks: []string{invariants.Locked, invariants.NotTwice},
		rule: "A successor gets the deadline of its predecessor.",
		edit: edit{muxVacancy, "cl.pid = e.PID", "cl.pid, cl.lastByte = e.PID, c.now"},
	},
	{
		name: "vacant place does not expire", test: "./watchdogmux TestVacantPlaceKeepsItsDeadline",
		rule: "Without a successor, the reset comes on time.",
		edit: edit{"watchdogmux/core.go", "c.expireVacancies()", ""},
	},
	{
		name: "successor updates without the lock", test: "./lrm TestSuccessorUpdatesOnlyAfterARefresh",
		rule: "A successor updates the watchdog only after it has refreshed the lock.",
		edit: edit{leaseLease, "if l.inherited {", "if false {"},
	},
	{
		name: "successor closes the watchdog at once", test: "./lrm TestSuccessorKeepsTheWatchdogForAGuestThatHasJustLeftHA",
		rule: "A successor keeps the watchdog until no replica can list its guests as managed.",
		edit: edit{lrmSuccession, "if p.env.EnsureReplicated() {", "if true {"},
	},
	{
		name: "late timer updates the watchdog", scenario: "lrm-is-suspended-beyond-its-grace-period", breaks: []string{invariants.Locked, invariants.NotTwice},
		rule: "The timer does not update the watchdog after the grace period.",
		edit: edit{"node/watchdogtimer.go", "if wholeSeconds(now) == w.due {", "if w.due != 0 {"},
	},
}
