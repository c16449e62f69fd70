package crm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// failover returns how long after a node was last seen its guest is recovered, if its lock is free.
func failover(t *testing.T, goingDown ha.Farewell, age ha.Seconds) ha.Seconds {
	t.Helper()
	r := newRack(t, fence.Config{FenceOptions: hacfg.DefaultFenceOptions()})
	seen := r.now - masterRoundTime
	r.now++
	r.agentLock = func(string) bool { return true }
	r.lrms["node3"] = &ha.LRMStatus{Mode: ha.ModeShutdown, Guests: guestList{}, WatchdogClosed: true, Farewell: goingDown}
	r.setOnline(false)
	r.lrms["node3"].Timestamp = r.lrms["node3"].Timestamp.Add(-age)
	r.until(r.recovered("vm:1"))
	return r.now.Sub(seen)
}

func TestNeedForFencing(t *testing.T) {
	t.Run("node that has shut down in order is fenced without a delay", func(t *testing.T) {
		off, reboot, silent := failover(t, ha.FarewellOff, 0), failover(t, ha.FarewellReboot, 0), failover(t, "", 0)
		require.Less(t, off, reboot/2)
		require.GreaterOrEqual(t, reboot, ha.Seconds(60), "the shutdown policy promises that")
		require.Less(t, reboot, silent)
		require.Equal(t, silent, failover(t, ha.FarewellOff, 1000), "one from before the node has joined is of another boot")
	})

	t.Run("service in error is protected while its guest is known to be stopped", func(t *testing.T) {
		for name, c := range map[string]struct {
			guests    guestList
			protected bool
		}{"not listed": {guestList{}, true}, "listed": {guestList{"vm:1": {}}, false}, "no list": {nil, false}} {
			t.Run(name, func(t *testing.T) {
				f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
				f.report("node2", "g", ha.ExitUnknownService)
				f.lrms["node2"].Guests = c.guests
				f.rounds(t, m, 2)
				requireService(t, f, ha.Error, "node2", c.protected)
			})
		}
	})

	t.Run("cluster shutdown fences a lost node while there is time", func(t *testing.T) {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
		f.members["node2"] = false
		f.rounds(t, m, 3)
		f.commands = fmt.Sprint("cluster-shutdown ", f.Now()+300)
		f.rounds(t, m, 30)
		require.NotNil(t, f.manager.Disarm)
		requireService(t, f, ha.Stopped, "node2", true)
	})

	t.Run("guest that no node can take defers no disarm", func(t *testing.T) {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
		f.rules = "node-affinity: pin\n\tresources vm:1\n\tnodes node2\n\tstrict 1\n"
		f.members["node2"] = false
		f.rounds(t, m, 30)
		requireService(t, f, ha.Recovery, "node2", true)
		f.commands = "disarm-ha freeze"
		f.setMode("node1", ha.ModeDisarm)
		f.setMode("node3", ha.ModeDisarm)
		f.rounds(t, m, 3)
		require.True(t, m.FullyDisarmed())
	})

	t.Run("stopped service of an absent node stays protected only if it is frozen", func(t *testing.T) {
		for mode, isProtected := range map[string]bool{"freeze": true, "ignore": false} {
			f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Stopped, Node: "node2", UID: "g", Guarded: true}})
			f.want("vm:1", ha.RequestStopped)
			f.members["node2"], f.commands = false, "disarm-ha "+mode
			f.rounds(t, m, 2)
			require.Equal(t, isProtected, f.manager.IsProtected("vm:1"), mode)
		}
	})

	t.Run("no device is used for a stopped guest until it is wanted", func(t *testing.T) {
		r := newRack(t, withDevice(t))
		r.want("vm:1", ha.RequestStopped)
		r.until(func() bool { return r.manager.ServiceStatus["vm:1"].State == ha.RequestStop })
		r.report("node3", r.manager.ServiceStatus["vm:1"].UID, ha.ExitSuccess)
		r.lrms["node3"].Guests = guestList{}
		r.until(func() bool { return r.manager.ServiceStatus["vm:1"].State == ha.Stopped })
		r.setOnline(false)
		left := r.now
		r.until(func() bool { return r.now > left+ha.LockLifetime })
		require.Empty(t, r.agents)
		r.want("vm:1", ha.RequestStarted)
		r.until(r.recovered("vm:1"))
		require.False(t, r.on)
	})

	t.Run("command waits for the LRM of a node that has just joined", func(t *testing.T) {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
		f.members["node3"], f.silent = false, map[string]bool{"node3": true}
		f.rounds(t, m, 20)
		f.members["node3"], f.commands = true, "migrate vm:1 node3"
		f.rounds(t, m, 2)
		requireService(t, f, ha.Started, "node2", true)
		f.silent = nil
		f.rounds(t, m, 1)
		requireService(t, f, ha.Migrate, "node2", true)
	})

	t.Run("each guest that begins to wait is notified", func(t *testing.T) {
		f, m := stranded(t)
		f.guest("vm:3", "node2", ha.RequestStarted)
		f.taken()
		for range 5 {
			require.NoError(t, m.Round())
		}
		require.Equal(t, []ha.SID{"vm:1", "vm:3"}, f.manager.Proofs.Waiting)
		require.Equal(t, 1, strings.Count(strings.Join(f.effects(), "\n"), "notify: WAITING"))
	})
}

func TestDisarmedMeansThatNoWatchdogIsOpen(t *testing.T) {
	for name, c := range map[string]struct {
		lrm    ha.LRMStatus
		closed bool
	}{
		"pve-ha-go has closed it":         {ha.LRMStatus{Mode: ha.ModeDisarm, Guests: guestList{}, WatchdogClosed: true}, true},
		"pve-ha-go has only announced it": {ha.LRMStatus{Mode: ha.ModeDisarm, Guests: guestList{}}, false},
		"ours in maintenance, closed":     {ha.LRMStatus{Mode: ha.ModeMaintenance, Guests: guestList{}, WatchdogClosed: true}, true},
		"ours in maintenance, open":       {ha.LRMStatus{Mode: ha.ModeMaintenance, Guests: guestList{}}, false},
		"Perl has closed it":              {ha.LRMStatus{Mode: ha.ModeDisarm, State: ha.LRMWaitForAgentLock}, true},
		"Perl is still active":            {ha.LRMStatus{Mode: ha.ModeDisarm, State: ha.LRMActive}, false},
	} {
		f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{})
		f.setMode("node1", ha.ModeDisarm)
		f.setMode("node3", ha.ModeDisarm)
		f.commands, f.lrms["node2"] = "disarm-ha freeze", &c.lrm
		f.rounds(t, m, 3)
		require.Equal(t, c.closed, m.FullyDisarmed(), name)
	}
}
