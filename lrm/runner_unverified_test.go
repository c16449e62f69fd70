package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

func TestUnverifiedStop(t *testing.T) {
	t.Run("unverified stop fails only a move", func(t *testing.T) {
		const remains = "process 7 does not exit"
		for _, state := range []ha.ServiceState{ha.Started, ha.RequestStop, ha.Relocate} {
			w := newWorld(t)
			l := w.active()
			w.workers = 1
			outcome := action.Outcome{Code: ha.ExitTryAgain, Remains: remains}
			w.onStart = func(cmd action.Command) { w.ended = append(w.ended, action.Finished{SID: cmd.SID, Result: outcome}) }
			w.assign("vm:100", state, "held").Target = elsewhere
			for end := w.Now() + 200; w.Now() < end; {
				w.round(l)
			}
			require.Equal(t, []string{"vm:100 on node1 cannot be stopped completely"}, w.alerts)
			require.Equal(t, remains, w.written.Waits["vm:100"].What)
			if state == ha.Relocate {
				require.Equal(t, ha.ExitError, w.written.Results["held"].ExitCode)
				continue
			}
			require.NotContains(t, w.written.Results, "held")
			outcome = action.Outcome{}
			w.rounds(l, 4)
			require.Equal(t, ha.Result{SID: "vm:100", State: state}, w.written.Results["held"])
			require.Empty(t, w.written.Waits)
		}
	})

	t.Run("only the policy lets a worker act on lost storage", func(t *testing.T) {
		for option, want := range map[string][]string{"silence 90": nil, "move-after 60": {"nas"}} {
			w := newWorld(t)
			l := w.active()
			w.workers = 1
			w.setPolicies("health: alive\n\tall 1\n\t"+option+"\n", "vm:100")
			w.conditions.Storages = map[string]ha.Condition{"nas": {Fault: "gone"}, "san": {}}
			disk := ha.Disk{Storage: "nas", Fault: "it hangs"}
			w.conditions.Disks = map[ha.SID]ha.Disk{"vm:100": disk}
			var got action.Command
			w.onStart = func(cmd action.Command) { got = cmd }
			w.assign("vm:100", ha.Relocate, "move").Target = elsewhere
			w.round(l)
			require.Equal(t, "move", got.UID)
			require.Equal(t, want, got.LostStorages)
			require.Equal(t, want != nil, got.DiskFault == disk)
		}
	})

	t.Run("failed evacuation reports whether its service still runs", func(t *testing.T) {
		for name, c := range map[string]struct {
			cause ha.EvacuationCause
			runs  bool
			want  ha.ExitCode
		}{
			"left running":  {ha.LostLink, true, ha.ExitIgnored},
			"stopped":       {ha.LostLink, false, ha.ExitError},
			"no evacuation": {"", true, ha.ExitError},
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				w.workers = 1
				w.onStart = func(cmd action.Command) {
					require.Equal(t, c.cause, cmd.Evacuation)
					w.ended = append(w.ended, action.Finished{SID: cmd.SID, Result: action.Outcome{Code: ha.ExitError}})
				}
				entry := w.assign("vm:100", ha.Relocate, "move")
				entry.Target, entry.Evacuating = elsewhere, c.cause
				w.watched = true
				w.guests.running["vm:100"] = c.runs
				w.rounds(l, 2)
				require.Equal(t, c.want, w.written.Results["move"].ExitCode)
			})
		}
	})
}
