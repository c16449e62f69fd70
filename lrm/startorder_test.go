package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// byStartup gives the node four guests in one state, whose start order is not that of their IDs.
func (w *world) byStartup(state ha.ServiceState) {
	w.guestConfigs = map[ha.SID]string{
		"vm:102": "startup: order=10,down=7\n", "vm:103": "startup: 2\n", "vm:104": "startup: order=1,soon\n[snap]\nstartup: order=1\n",
	}
	for _, sid := range []ha.SID{"vm:101", "vm:102", "vm:103", "vm:104"} {
		w.assign(sid, state, "uid-"+string(sid))
		w.guests.running[sid] = state != ha.Started
	}
}

func TestStartupOrderSortsTheQueueWithoutAPolicy(t *testing.T) {
	w := newWorld(t)
	w.byStartup(ha.Started)
	w.round(w.lrm())
	require.Equal(t, []string{"agent start vm:103", "agent start vm:102", "agent start vm:101", "agent start vm:104"}, w.only("agent"))
	require.Empty(t, w.written.Order)

	w = newWorld(t)
	w.byStartup(ha.RequestStop)
	w.round(w.lrm())
	require.Equal(t, []string{"agent shutdown vm:101 ", "agent shutdown vm:104 ", "agent shutdown vm:102 ", "agent shutdown vm:103 "}, w.only("agent"))
}

// waitingApp returns an LRM whose vm:101 has to start after vm:100 of another node.
func (w *world) waitingApp() *lrm.LRM {
	w.watched = true
	w.drop("vm:100")
	w.assign("vm:101", ha.Started, "uid101")
	w.manager.NodeStatus[elsewhere] = ha.NodeOnline
	w.setPolicies("order: app\n\tservices vm:101\n\tafter vm:100\n", "vm:100", "vm:101")
	l := w.lrm()
	w.round(l)
	require.Equal(w.t, map[ha.SID]ha.Turn{"vm:101": {Stage: ha.StageWaiting, For: "vm:100"}}, w.written.Order)
	require.Empty(w.t, w.only("agent"))
	return l
}

func TestStartSequence(t *testing.T) {
	// An LRM of the Perl stack publishes nothing, so the word of the master has to do.
	t.Run("guest of a Perl node is ready when the master says that it runs", func(t *testing.T) {
		w := newWorld(t)
		l := w.waitingApp()
		w.manager.ServiceStatus["vm:100"].Running = true
		w.target = &ha.LRMStatus{State: ha.LRMActive, Timestamp: 999} // from before a power cut
		w.round(l)
		require.Empty(t, w.only("agent"))
		w.target = nil
		w.round(l)
		require.Equal(t, []string{"agent start vm:101"}, w.only("agent"))
	})

	t.Run("guest that waits is protected and holds no disarm up", func(t *testing.T) {
		w := newWorld(t)
		l := w.waitingApp()
		require.Equal(t, []string{"uid101"}, w.written.Guards)
		w.disarm(true)
		w.manager.ServiceStatus["vm:101"].State = ha.Freeze
		w.round(l)
		require.Equal(t, []string{"watchdog close"}, w.only("agent", "watchdog close"))
		require.Empty(t, w.written.Order)
	})

	t.Run("stop that has waited for a worker gets only the time that is left", func(t *testing.T) {
		w := newWorld(t)
		w.byStartup(ha.RequestStop)
		w.manager.Proofs = &ha.Proofs{Cluster: &ha.Cluster{Phase: ha.ClusterStopping, Since: 900, Deadline: 1090}}
		w.workers, w.manager.Timestamp, w.wallStep = 1, 1000, 7200 // the clock of this node is wrong
		var timeouts []string
		w.onStart = func(o action.Command) {
			timeouts, w.now = append(timeouts, o.Timeout), w.now+19 // and a second until the LRM looks
			w.end(o.SID, ha.ExitSuccess)
		}
		for l := w.lrm(); len(timeouts) < 4; {
			w.round(l)
		}
		require.Equal(t, []string{"50", "30", "10", "0"}, timeouts)
	})
}
