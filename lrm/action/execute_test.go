package action_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/safety/safetytest"
	"pveha/lrm/action"
)

// For each command: what the LRM does, what it logs, and the result.
func TestExecute(t *testing.T) {
	const sid = ha.SID("vm:100")
	start, stop := action.Command{State: ha.Started}, action.Command{State: ha.RequestStop}
	move := func(state ha.ServiceState) action.Command { return action.Command{State: state, Target: elsewhere} }
	running := func(a *agent) { a.running[sid] = true }
	locked := func(a *agent) { a.locks[sid] = "backup" }
	fails := func(a *agent) { a.startErr, a.shutdownErr, a.migrateErr = errBroken, errBroken, errBroken }
	late := func(a *agent) { a.lateErr = errors.New("rename of the task list failed") }
	refuses := func(a *agent) { a.checkErr = errors.New("too old") }
	notMoved := []string{"err: service vm:100 not moved - too old"}
	with := func(o action.Command, change func(*action.Command)) action.Command { change(&o); return o }
	failed := action.Outcome{Code: ha.ExitError}
	byLock := action.Outcome{Code: ha.ExitTryAgain, Lock: "backup"}

	for name, test := range map[string]struct {
		command action.Command
		guest   []func(*agent)
		out     action.Outcome
		want    []string
	}{
		"start": {
			command: start,
			want:    []string{"info: starting service vm:100", "agent start vm:100", "info: service status vm:100 started"},
		},
		"start, runs already": {command: start, guest: []func(*agent){running}},
		"start, refused": {
			command: start, guest: []func(*agent){fails}, out: failed,
			want: []string{
				"info: starting service vm:100", "agent start vm:100", "err: cfs connection refused", "warning: unable to start service vm:100",
			},
		},
		"start, fails behind the start of its task": {
			command: start, guest: []func(*agent){late},
			want: []string{
				"info: starting service vm:100", "agent start vm:100", "info: rename of the task list failed", "info: service status vm:100 started",
			},
		},
		"start, cancelled by the master": {
			command: start, guest: []func(*agent){func(a *agent) { a.startErr = action.ErrCancelled }},
			out:  action.Outcome{Code: ha.ExitTryAgain},
			want: []string{"info: starting service vm:100", "agent start vm:100", "info: the master has given another command"},
		},
		"start, locked": {
			command: start, guest: []func(*agent){locked}, out: byLock,
			want: []string{"info: starting service vm:100", "agent start vm:100"},
		},
		"start, still locked": {
			command: with(start, func(o *action.Command) { o.Lock = "backup" }), guest: []func(*agent){locked}, out: byLock,
		},
		"start, locked by another one now": {
			command: with(start, func(o *action.Command) { o.Lock = "snapshot" }), guest: []func(*agent){locked}, out: byLock,
			want: []string{"info: starting service vm:100", "agent start vm:100"},
		},
		"start, whose worker was killed": {
			command: with(start, func(o *action.Command) { o.Lost = true }), out: failed,
			want: []string{"warning: unable to start service vm:100"},
		},
		"start, whose worker was killed behind it": {
			command: with(start, func(o *action.Command) { o.Lost = true }), guest: []func(*agent){running},
		},
		"stop": {
			command: stop, guest: []func(*agent){running},
			want: []string{"info: stopping service vm:100", "agent shutdown vm:100 ", "info: service status vm:100 stopped"},
		},
		"stop, does not run": {command: stop},
		"stop, ended by itself": {
			command: stop, guest: []func(*agent){running, late},
			want: []string{
				"info: stopping service vm:100", "agent shutdown vm:100 ", "info: rename of the task list failed", "info: service status vm:100 stopped",
			},
		},
		"stop, whose worker was killed": {
			command: with(stop, func(o *action.Command) { o.Lost = true }), guest: []func(*agent){running},
			want: []string{"info: stopping service vm:100", "agent shutdown vm:100 ", "info: service status vm:100 stopped"},
		},
		"stop, refused": {
			command: stop, guest: []func(*agent){running, fails}, out: failed,
			want: []string{
				"info: stopping service vm:100", "agent shutdown vm:100 ", "err: cfs connection refused",
				"info: unable to stop service vm:100 (still running)",
			},
		},
		"stop, whose program was killed": {
			command: stop, guest: []func(*agent){running, func(a *agent) { a.shutdownErr = ha.ErrNoResult }},
			out:  action.Outcome{Code: ha.ExitNotRun, Err: ha.ErrNoResult},
			want: []string{"info: stopping service vm:100", "agent shutdown vm:100 "},
		},
		"stop, locked": {
			command: stop, guest: []func(*agent){running, locked}, out: byLock,
			want: []string{"info: stopping service vm:100", "agent shutdown vm:100 "},
		},
		"stop by force, locked": {
			command: with(stop, func(o *action.Command) { o.Force = true }), guest: []func(*agent){running, locked},
			want: []string{"info: stopping service vm:100", "agent halt vm:100", "info: service status vm:100 stopped"},
		},
		"migrate": {command: move(ha.Migrate), guest: []func(*agent){running}, want: []string{"agent migrate vm:100 node2"}},
		"relocate, fails behind the start of its task": {
			command: move(ha.Relocate), guest: []func(*agent){late},
			want: []string{"agent relocate vm:100 node2", "info: rename of the task list failed"},
		},
		"migrate, refused": {
			command: move(ha.Migrate), guest: []func(*agent){running, fails}, out: failed,
			want: []string{
				"agent migrate vm:100 node2", "err: cfs connection refused", "err: service vm:100 not moved (migration error)",
			},
		},
		"migrate with options": {
			command: with(move(ha.Migrate), func(o *action.Command) { o.Options = `{"a":1}` }), want: []string{`agent migrate vm:100 node2{"a":1}`},
		},
		"migrate, target refused":  {command: move(ha.Migrate), guest: []func(*agent){running, refuses}, out: failed, want: notMoved},
		"relocate, target refused": {command: move(ha.Relocate), guest: []func(*agent){running, refuses}, out: failed, want: notMoved},
		"balance, target refused":  {command: move(ha.RequestStartBalance), guest: []func(*agent){refuses}, out: failed, want: notMoved},
		"migrate, target not checked": {
			command: move(ha.Migrate), guest: []func(*agent){running, func(a *agent) { a.checkErr = ha.ErrNoAPI }},
			out: action.Outcome{Code: ha.ExitNotRun, Err: ha.ErrNoAPI},
		},
		"start without the API": {
			command: start, guest: []func(*agent){func(a *agent) { a.startErr = ha.ErrNoAPI }},
			out:  action.Outcome{Code: ha.ExitNotRun, Err: ha.ErrNoAPI},
			want: []string{"info: starting service vm:100", "agent start vm:100"},
		},
		"migrate to nowhere": {
			command: action.Command{State: ha.Migrate}, out: failed,
			want: []string{"err: migrate 'vm:100' failed - missing target", "err: service vm:100 not moved (migration error)"},
		},
		"balance, runs": {
			command: move(ha.RequestStartBalance), guest: []func(*agent){running}, out: action.Outcome{Code: ha.ExitIgnored},
			want: []string{"info: ignoring rebalance-on-start for service vm:100 - already running"},
		},
		"nobody can tell": {
			command: start, guest: []func(*agent){func(a *agent) { a.runningErr = errBroken }},
			out: action.Outcome{Code: ha.ExitNotRun, Err: errBroken},
		},
		"nobody can tell afterwards": {
			command: start, guest: []func(*agent){func(a *agent) { a.laterErr = errBroken }},
			out:  action.Outcome{Code: ha.ExitNotRun, Err: errBroken},
			want: []string{"info: starting service vm:100", "agent start vm:100"},
		},
		"error": {
			command: action.Command{State: ha.Error},
			want: []string{"err: service vm:100 is in an error state and needs manual intervention." +
				" Look up 'ERROR RECOVERY' in the documentation."},
		},
		"a state of a newer stack": {
			command: action.Command{State: "dance"}, out: action.Outcome{Code: ha.ExitUnknownCommand}, want: []string{"err: implement me (cmd 'dance')"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.services[sid] = ha.ServiceConfig{Node: here}
			for _, set := range test.guest {
				set(&w.guests)
			}
			test.command.SID = sid
			test.out.Acted = slices.ContainsFunc(test.want, func(line string) bool {
				return strings.HasPrefix(line, "agent ") || strings.Contains(line, "missing target")
			}) && test.out.Err == nil
			test.command.Permit = safetytest.Start(sid)
			require.Equal(t, test.out, action.Execute(w, &w.guests, test.command, w.services[sid], true))
			require.Equal(t, test.want, w.take())
		})
	}
}

// The guest is not on the node that the command names.
func TestExecuteElsewhere(t *testing.T) {
	for state, want := range map[ha.ServiceState]struct {
		code ha.ExitCode
		log  []string
	}{
		ha.Started:     {ha.ExitWrongNode, []string{"err: service 'vm:100' not on this node"}},
		ha.RequestStop: {ha.ExitSuccess, nil},
		ha.Migrate:     {ha.ExitSuccess, nil}, // its node was reset before it could report that
	} {
		w := newWorld()
		w.services["vm:100"] = ha.ServiceConfig{Node: elsewhere}
		out := action.Execute(w, &w.guests, action.Command{SID: "vm:100", State: state, Target: elsewhere}, w.services["vm:100"], true)
		require.Equal(t, action.Outcome{Code: want.code}, out, state)
		require.Equal(t, want.log, w.take())
	}
	w := newWorld()
	require.Equal(t, action.Outcome{Code: ha.ExitUnknownService}, action.Execute(w, &w.guests, action.Command{SID: "vm:100"}, ha.ServiceConfig{}, false))
	require.Equal(t, action.Outcome{Code: ha.ExitUnknownServiceType}, action.Execute(w, &w.guests, action.Command{SID: "fa:1"}, ha.ServiceConfig{}, true))
}

// A service is removed from the configuration while its node goes down. Its guest is
// stopped like the others and does not delay the shutdown.
func TestExecuteStopsAGuestThatIsNoServiceAnyMore(t *testing.T) {
	w := newWorld()
	w.services["vm:100"] = ha.ServiceConfig{Node: here} // the node of the guest
	w.guests.running["vm:100"] = true
	own := action.Command{SID: "vm:100", State: ha.RequestStop}
	require.Equal(t, action.Outcome{Acted: true}, action.Execute(w, &w.guests, own, ha.ServiceConfig{}, false))
	require.False(t, w.guests.running["vm:100"])
	require.Equal(t, []string{"info: stopping service vm:100", "agent shutdown vm:100 ", "info: service status vm:100 stopped"}, w.take())

	own.UID = "an order of the master"
	require.Equal(t, action.Outcome{Code: ha.ExitUnknownService}, action.Execute(w, &w.guests, own, ha.ServiceConfig{}, false))
}
