package action

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// The result that the master gets, depending on the state of the guest.
func TestJudge(t *testing.T) {
	const node, other, third = "node1", "node2", "node3"
	var (
		runs    = ha.Guest{Here: true, Runs: true}
		rests   = ha.Guest{Here: true}
		locked  = ha.Guest{Here: true, Lock: "snapshot"}
		busy    = ha.Guest{Here: true, Runs: true, Lock: "backup"}
		gone    = ha.Guest{}
		leaving = ha.Guest{Runs: true} // QEMU runs until the migration is cleaned up

		success   = Outcome{Code: ha.ExitSuccess}
		failed    = Outcome{Code: ha.ExitError}
		later     = Outcome{Code: ha.ExitTryAgain}
		wrongNode = Outcome{Code: ha.ExitWrongNode}
		unknown   = Outcome{Code: ha.ExitUnknownCommand}
	)
	byLock := func(lock string) Outcome { return Outcome{Code: ha.ExitTryAgain, Lock: lock} }
	stops := []ha.ServiceState{ha.RequestStop, ha.Stopped}
	moves := []ha.ServiceState{ha.Migrate, ha.Relocate, ha.RequestStartBalance}

	for _, c := range []struct {
		what   string
		states []ha.ServiceState
		guest  ha.Guest
		listed string // its node in the list of guests
		want   Outcome
	}{
		{"start, and it runs", []ha.ServiceState{ha.Started}, runs, node, success},
		{"start, and it runs while it is locked", []ha.ServiceState{ha.Started}, busy, node, success},
		{"start, and it does not run", []ha.ServiceState{ha.Started}, rests, node, failed},
		{"start, and it is locked", []ha.ServiceState{ha.Started}, locked, node, byLock("snapshot")},
		{"start, and it is on another node", []ha.ServiceState{ha.Started}, gone, other, wrongNode},
		{"start, and it has just left", []ha.ServiceState{ha.Started}, gone, node, later},
		{"start, and its last life here is not over", []ha.ServiceState{ha.Started}, leaving, other, wrongNode},

		{"stop, and it does not run", stops, rests, node, success},
		{"stop, and it does not run but is locked", stops, locked, node, success},
		{"stop, and it has left the node", stops, gone, other, success},
		{"stop, and it is about to have left", stops, leaving, other, later},
		{"stop, and it runs", stops, runs, node, failed},
		{"stop, and it runs while it is locked", stops, busy, node, byLock("backup")},

		{"move, and it is on the target", moves, gone, other, success},
		{"move, and it is there though its life here is not over", moves, leaving, other, success},
		{"move, and it is on a third node", moves, gone, third, wrongNode},
		{"move, and it has just left", moves, gone, node, later},
		{"move, and it is still here", moves, rests, node, failed},
		{"move, and it is locked", moves, locked, node, byLock("snapshot")},
		{"move, and it runs here", moves[:2], runs, node, failed},
		{"move before the start, and it runs", moves[2:], runs, node, Outcome{Code: ha.ExitIgnored}},

		{"no order for guests", []ha.ServiceState{ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze, ha.Error, "dance"}, runs, node, unknown},
	} {
		for _, state := range c.states {
			t.Run(c.what+", "+string(state), func(t *testing.T) {
				o := Command{State: state}
				if slices.Contains(moves, state) {
					o.Target = other
				}
				require.Equal(t, c.want, outcomeOf(o, node, c.listed, c.guest))
			})
		}
	}
	require.Equal(t, success, outcomeOf(Command{State: ha.Relocate, Target: node}, node, node, rests), "it is there already")
	require.Equal(t, failed, outcomeOf(Command{State: ha.Migrate}, node, node, runs), "to nowhere")
}

func TestStopAwaitsOnlyTheLockOfABackup(t *testing.T) {
	outcome := func(awaits bool, lock string) Outcome {
		return outcomeOf(Command{State: ha.RequestStop, AwaitsBackup: awaits}, "node1", "node1", ha.Guest{Here: true, Lock: lock})
	}
	require.Equal(t, Outcome{Code: ha.ExitTryAgain, Lock: ha.LockBackup}, outcome(true, ha.LockBackup))
	require.Equal(t, Outcome{Code: ha.ExitSuccess}, outcome(true, "suspended"))
	require.Equal(t, Outcome{Code: ha.ExitSuccess}, outcome(false, ha.LockBackup))
}
