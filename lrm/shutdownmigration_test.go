package lrm_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// These tests end an LRM, or its node, while a live migration is under way.

const (
	incoming    = ha.SID("vm:200")
	incomingUID = "move"
	// stopOfIncoming is how the record shows a stop that the LRM has issued itself.
	stopOfIncoming = "worker vm:200 request_stop "
)

// expectGuest requests a live migration to this node.
func (w *world) expectGuest() {
	w.manager.Proofs = &ha.Proofs{}
	w.services[incoming] = ha.ServiceConfig{Node: elsewhere}
	w.manager.ServiceStatus[incoming] = &ha.ServiceStatus{State: ha.Migrate, Node: elsewhere, Target: here, UID: incomingUID}
}

// receiveGuest is expectGuest for a migration whose transfer has begun.
func (w *world) receiveGuest() {
	w.expectGuest()
	w.watched, w.guests.running[incoming], w.runState = true, true, ha.RunStateEmpty
}

func TestMigrationDuringShutdownOnlyAnLRMThatKeepsItsWatchdogAcknowledgesAMigration(t *testing.T) {
	for _, c := range []struct {
		policy       ha.ShutdownPolicy
		ending       ending
		acknowledged bool
	}{
		{ha.PolicyConditional, restart, true},
		{ha.PolicyMigrate, poweroff, true},
		{ha.PolicyConditional, poweroff, false},
		{ha.PolicyConditional, reboot, false},
	} {
		t.Run(string(c.policy)+", "+string(c.ending), func(t *testing.T) {
			w, l := goingDown(t, c.policy, c.ending, (*world).expectGuest)
			w.round(l)
			require.Contains(t, w.written.Guests, incoming)
			if c.acknowledged {
				require.Contains(t, w.written.Guards, incomingUID)
			} else {
				require.NotContains(t, w.written.Guards, incomingUID)
			}
		})
	}
}

func TestMigrationDuringShutdown(t *testing.T) {
	t.Run("guest that arrives during a shutdown is stopped and acknowledged", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyConditional, poweroff, (*world).expectGuest)
		w.round(l)
		require.NotContains(t, w.record, "watchdog close", "the guest may still arrive")
		w.assign(incoming, ha.Started, "arrived")
		w.guests.running[incoming] = true
		w.downIn(l, 300, true)
		w.leftNothing()
		require.Contains(t, w.written.Guards, "arrived")
		require.Equal(t, ha.FarewellOff, w.written.Farewell)
	})

	t.Run("transfer that has begun may take longer than any timeout", func(t *testing.T) {
		for _, e := range []ending{poweroff, reboot} {
			w, l := goingDown(t, ha.PolicyConditional, e, (*world).receiveGuest)
			w.rounds(l, 100)
			require.True(t, w.guests.running[incoming], e)
			require.NotContains(t, w.record, "watchdog close", e)
			require.NotContains(t, w.record, stopOfIncoming, e)
			w.assign(incoming, ha.Started, "arrived")
			w.runState = ha.RunStateRunning
			w.downIn(l, 300, true)
			w.leftNothing()
		}
	})

	t.Run("shutdown does not wait for a source that has ended", func(t *testing.T) {
		for name, end := range map[string]func(*world){
			"it is lost": func(w *world) { w.offline = true },
			"it has a result": func(w *world) {
				w.target = &ha.LRMStatus{Results: map[string]ha.Result{incomingUID: {ExitCode: ha.ExitError}}}
			},
		} {
			w, l := goingDown(t, ha.PolicyConditional, poweroff, (*world).receiveGuest)
			w.rounds(l, 3)
			end(w)
			w.downIn(l, 300, true)
			require.Contains(t, w.record, stopOfIncoming, name)
		}
	})

	t.Run("reboot gives up on a migration before it gives up on the master", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyConditional, reboot, (*world).expectGuest)
		forMigration := w.downIn(l, 600, true)
		w.leftNothing()
		w, l = goingDown(t, ha.PolicyConditional, reboot, nil)
		require.Less(t, forMigration, w.downIn(l, 600, false))
	})

	t.Run("reboot stops a guest that has arrived and is frozen", func(t *testing.T) {
		w, l := goingDown(t, ha.PolicyConditional, reboot, (*world).expectGuest)
		w.round(l)
		w.assign(incoming, ha.Freeze, "arrived")
		w.guests.running[incoming] = true
		w.downIn(l, 300, true)
		w.leftNothing()
	})

	t.Run("migration to an LRM in mode restart", func(t *testing.T) {
		const waits = ha.ExitNotRun
		listed := map[ha.SID]ha.Presence{"vm:100": {Role: ha.RoleIncoming}}
		unlisted := map[ha.SID]ha.Presence{}
		for name, c := range map[string]struct {
			target              ha.LRMStatus
			perlMaster, offline bool
			want                ha.ExitCode
		}{
			"acknowledged":                 {target: ha.LRMStatus{Version: "0.20.0", Guests: listed, Guards: []string{"b"}}, want: ha.ExitSuccess},
			"refused":                      {target: ha.LRMStatus{Version: "0.20.0", Guests: listed, Guards: []string{}}, want: ha.ExitError},
			"refused under a Perl master":  {target: ha.LRMStatus{Version: "0.20.0", Guests: listed, Guards: []string{}}, perlMaster: true, want: ha.ExitError},
			"not read yet":                 {target: ha.LRMStatus{Version: "0.20.0", Guests: unlisted, Guards: []string{}}, want: waits},
			"exited":                       {target: ha.LRMStatus{Version: "0.20.0", Guests: listed, Guards: []string{}, WatchdogClosed: true}, want: waits},
			"offline":                      {target: ha.LRMStatus{Version: "0.20.0", Guests: unlisted, Guards: []string{}}, offline: true, want: ha.ExitError},
			"0.19":                         {target: ha.LRMStatus{Guests: listed, Guards: []string{}}, want: ha.ExitError},
			"Perl LRM":                     {want: ha.ExitError},
			"Perl LRM under a Perl master": {perlMaster: true, want: waits},
		} {
			t.Run(name, func(t *testing.T) {
				w, l := moving(t)
				if !c.perlMaster {
					w.manager.Proofs = &ha.Proofs{}
				}
				w.offline = c.offline
				w.target = &c.target
				w.target.State, w.target.Mode, w.target.Timestamp = ha.LRMActive, ha.ModeRestart, w.Now()
				w.round(l)
				result, ended := w.written.Results["b"]
				require.Equal(t, c.want != waits, ended)
				if ended {
					require.Equal(t, c.want, result.ExitCode)
				}
			})
		}
	})

	t.Run("source that goes down fails a migration that its target refuses", func(t *testing.T) {
		for _, e := range []ending{poweroff, reboot} {
			w, l := moving(t)
			w.round(l)
			w.target = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeShutdown, Timestamp: w.Now()}
			w.request(l, e)
			w.downIn(l, 300, true)
			require.Equal(t, ha.ExitError, w.written.Results["b"].ExitCode, e)
		}
	})
}

func TestGuestThatRunsIsNotAcknowledgedWithoutTheWatchdog(t *testing.T) {
	for name, watched := range stateIsKnown {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.watched, w.lockTaken, w.openErr = watched, false, errBroken
			w.guests.refuse = true
			w.assign("vm:100", ha.Started, "a")
			w.guests.running["vm:100"] = true
			l := w.lrm()
			w.round(l)
			w.request(l, poweroff)
			require.Equal(t, ha.ModeShutdown, w.written.Mode)
			require.Empty(t, w.written.Guards)
		})
	}
}

// stateIsKnown has the cases of GuestAlive. It does not know the state of a guest while a check of any guest hangs.
var stateIsKnown = map[string]bool{"its state is known": true, "its state is unknown": false}

func TestLastStatusAcknowledgesAGuestThatWasAddedDuringTheShutdown(t *testing.T) {
	for name, watched := range stateIsKnown {
		for what, running := range map[string]bool{"running": true, "stopped": false} {
			t.Run(what+", "+name, func(t *testing.T) {
				w, l := goingDown(t, ha.PolicyConditional, poweroff, func(w *world) { w.watched = watched })
				w.assign("vm:201", ha.Started, "added")
				if running {
					w.guests.running["vm:201"] = true
				}
				w.downIn(l, 300, true)
				w.leftNothing()
				require.True(t, w.written.WatchdogClosed)
				require.Contains(t, w.written.Guards, "added")
			})
		}
	}
}

func TestShutdownGivesUpOnAMigrationThatDoesNotEnd(t *testing.T) {
	w, l := goingDown(t, ha.PolicyConditional, poweroff, (*world).expectGuest)
	w.downIn(l, 100, true)
	w.leftNothing()
	require.Equal(t, ha.FarewellOff, w.written.Farewell)
	require.Contains(t, w.written.Guests, incoming, "its source may not have begun yet")
	require.NotContains(t, w.written.Guards, incomingUID)
}

func TestAmendedStatusAcknowledgesNothing(t *testing.T) {
	w := newWorld(t)
	w.lockTaken = false
	w.assign("vm:100", ha.Freeze, "a")
	w.target = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeRestart, Guards: []string{incomingUID}, Answer: ha.Answer{Echo: "old"}}
	w.round(w.lrm())
	require.Equal(t, ha.ModeRestart, w.written.Mode)
	require.Equal(t, []string{}, w.written.Guards)
}

func TestUnreadableStatusWithdrawsNoAcknowledgement(t *testing.T) {
	w, l := goingDown(t, ha.PolicyMigrate, poweroff, (*world).expectGuest)
	w.round(l)
	require.Contains(t, w.written.Guards, incomingUID)

	w.lockTaken = false
	w.readErr = errors.New("connection refused")
	w.quorate = false
	for range 3 {
		w.round(l)
		require.NotContains(t, w.record, "watchdog close", "the source may send the guest at any moment")
	}
	require.Equal(t, ha.LRMLostAgentLock, l.State())
}
