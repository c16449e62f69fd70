package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/rationale"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// silentLRM returns a cluster whose master has a service on node1. The LRM of node2 stopped
// writing its status long before the master started.
func silentLRM(t *testing.T) (*fake, *CRM) {
	t.Helper()
	f := newFake("node1", "node2", "node3")
	f.silent = map[string]bool{"node2": true}
	f.lrms["node2"] = &ha.LRMStatus{Mode: ha.ModeActive, Timestamp: f.Now() - nodestate.SilentAfter - 1}
	f.guest("vm:1", "node1", ha.RequestStarted)
	f.manager = &ha.ManagerStatus{ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1")}}
	cfg := f.config()
	c := New(f, cfg)
	for c.State() != ha.CRMMaster {
		mustIterate(t, c)
	}
	mustIterate(t, c)
	return f, c
}

func TestSilentLRM(t *testing.T) {
	t.Run("no service moves to a node whose LRM is silent", func(t *testing.T) {
		f, c := silentLRM(t)
		f.commands = "migrate vm:1 node2\n"
		mustIterate(t, c)
		require.Empty(t, f.manager.ServiceStatus["vm:1"].Target)
	})

	t.Run("LRM that writes again takes services", func(t *testing.T) {
		f, c := silentLRM(t)
		f.lrms["node2"].Timestamp++ // its clock is far behind that of this node
		mustIterate(t, c)
		f.commands = "migrate vm:1 node2\n"
		mustIterate(t, c)
		require.Equal(t, "node2", f.manager.ServiceStatus["vm:1"].Target)
	})

	t.Run("explanation knows who is silent", func(t *testing.T) {
		f, _ := silentLRM(t)
		f.rules = "node-affinity: pin\n\tnodes node2\n\tresources vm:1\n\n"
		f.taken()
		e, err := rationale.Explain(f, "vm:1")
		require.NoError(t, err)
		require.Equal(t, "node1", e.Choice)
		v := verdictOf(t, e, "node2")
		require.False(t, v.Usable)
		require.Zero(t, v.Rank)
		require.Nil(t, v.Score)
		require.Contains(t, v.Says, "its LRM is silent: it has not written its status for more than 60 seconds, and takes no services")
		require.Equal(t, "its LRM is silent", v.Refused)
		require.True(t, verdictOf(t, e, "node3").Usable)
		require.Equal(t, []string{"the loss or maintenance of 'node1': to 'node3'"}, e.Moves[:1])
	})
}

func TestServicesOfADeadNodeGoWhereAnLRMIs(t *testing.T) {
	f, c := silentLRM(t)
	require.Equal(t, []string{"node1", "node3"}, placer(t, c.manager).Targets("node1"))
	require.Equal(t, []string{"node1", "node2", "node3"}, placer(t, c.manager).Targets("node2"), "it may stay where it is")
	f.now += nodestate.SilentAfter
	mustIterate(t, c)
	require.Equal(t, "node3", placer(t, c.manager).Choose("vm:1", placement.Another).Node)
}

func TestLostLRM(t *testing.T) {
	// A VM may move to such a node before the master notices that the LRM is silent.
	t.Run("lock of a node whose LRM died without it is no evidence", func(t *testing.T) {
		for state, recovered := range map[ha.LRMState]bool{ha.LRMWaitForAgentLock: false, ha.LRMActive: true} {
			f := newFake("node1", "node2", "node3")
			f.silent = map[string]bool{"node2": true}
			f.lrms["node2"] = &ha.LRMStatus{Mode: ha.ModeActive, State: state, Timestamp: f.Now()}
			f.guest("vm:1", "node2", ha.RequestStarted)
			f.manager = &ha.ManagerStatus{
				NodeStatus:    map[string]ha.NodeState{"node2": ha.NodeOnline},
				ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")},
			}
			f.agentLock = func(string) bool { return true }
			c := New(f, f.config())
			run := func(seconds ha.Seconds) {
				for end := f.now.Add(seconds); f.now < end; {
					mustIterate(t, c)
				}
			}
			run(2 * nodestate.SilentAfter)
			f.members["node2"] = false
			run(300)
			require.Equal(t, recovered, f.manager.ServiceStatus["vm:1"].Node != "node2", state)
		}
	})

	// An LRM of the Perl stack takes its lock only when it has read that it has a service.
	t.Run("guest that may run without a watchdog is not recovered", func(t *testing.T) {
		waits := ha.LRMStatus{Mode: ha.ModeActive, State: ha.LRMWaitForAgentLock}
		for name, test := range map[string]struct {
			service *ha.ServiceStatus
			mode    ha.LRMMode // in the first round
		}{
			"added":       {nil, ha.ModeActive},
			"unfrozen":    {&ha.ServiceStatus{State: ha.Freeze, Node: "node2"}, ha.ModeActive},
			"armed again": {started("node2"), ha.ModeDisarm},
		} {
			for _, getsLock := range []bool{false, true} {
				f, m := managing(t, nil)
				f.agentLock = func(string) bool { return true }
				f.guest("vm:1", "node2", ha.RequestStarted)
				if test.service != nil {
					lazymap.Set(&m.file.status.ServiceStatus, "vm:1", new(*test.service))
					m.entries()["vm:1"].UID = "o"
				}
				f.lrms["node2"] = &ha.LRMStatus{Mode: test.mode, State: waits.State}
				f.rounds(t, m, 1)
				f.lrms["node2"] = new(waits)
				if getsLock {
					f.lrms["node2"].State = ha.LRMActive
					f.report("node2", m.entries()["vm:1"].UID, ha.ExitSuccess)
				}
				f.members["node2"] = false
				f.rounds(t, m, 30)
				require.Equal(t, getsLock, m.entries()["vm:1"].Node != "node2", name)
			}
		}
	})

	// Nothing reports that node from one that is cut off and runs the guest.
	t.Run("guest that is added on a lost node needs a confirmation", func(t *testing.T) {
		f, m := managing(t, nil)
		f.agentLock = func(string) bool { return true }
		f.lrms["node2"].State, f.members["node2"] = ha.LRMWaitForAgentLock, false
		f.guest("vm:1", "node2", ha.RequestStarted)
		f.rounds(t, m, 30)
		require.Equal(t, "node2", m.entries()["vm:1"].Node)
		f.confirm("node2")
		f.rounds(t, m, 1)
		require.NotEqual(t, "node2", m.entries()["vm:1"].Node)
	})

	// A file that cannot be read says nothing about the lock, so the last known status counts.
	t.Run("node that dies with an unreadable status is fenced", func(t *testing.T) {
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
		f.agentLock = func(string) bool { return true }
		f.rounds(t, m, 1)
		f.unreadable = brokenStatus()
		f.rounds(t, m, 10)
		f.members["node2"] = false
		f.rounds(t, m, 30)
		require.NotEqual(t, "node2", m.entries()["vm:1"].Node)
	})
}
