package hactl

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// targetCase is what a cluster knows of node2, the target of a move.
type targetCase struct {
	state              ha.NodeState
	mode               ha.LRMMode
	lrmAge, masterAge  time.Duration
	requested, offline bool
}

var readyTarget = targetCase{state: ha.NodeOnline, mode: ha.ModeActive}

func (c targetCase) publish(m *Memory) {
	status := &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: ha.Epoch(m.Time.Add(-c.masterAge).Unix()),
		NodeStatus:    map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": c.state, "node3": ha.NodeOnline},
		NodeRequest:   map[string]ha.NodeRequest{"node2": {Maintenance: c.requested}},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Started, Node: "node1"}},
	}
	m.Files[store.ManagerStatusFile] = string(status.Encode())
	written := m.Time
	if c.lrmAge > 0 {
		written = testTime.Add(-c.lrmAge)
	}
	m.Files["nodes/node2/lrm_status"] = lrmStatusAt(written, c.mode, ha.LRMWaitForAgentLock)
	m.Offline = nil
	if c.offline {
		m.Offline = []string{"node2"}
	}
}

// lab returns a cluster that stays in this state for some time, and is then in another.
func (c targetCase) lab(t *testing.T, lasts time.Duration, then targetCase) *Memory {
	m := lab()
	c.publish(m)
	m.OnSleep = func() {
		require.NotContains(t, m.Files[store.CommandsFile], "vm:100", "the master would drop it")
		if m.Time.Sub(testTime) < lasts {
			c.publish(m)
		} else {
			then.publish(m)
		}
	}
	return m
}

func TestMoveWaitsForANodeThatReturns(t *testing.T) {
	for name, c := range map[string]targetCase{
		"has just joined":        {state: ha.NodeUnknown, mode: ha.ModeActive},
		"is still being fenced":  {state: ha.NodeFence, mode: ha.ModeActive},
		"leaves its maintenance": {state: ha.NodeMaintenance, mode: ha.ModeMaintenance},
		"after a power cut":      {state: ha.NodeOnline, mode: ha.ModeActive, lrmAge: time.Hour},
		"after a quick reboot":   {state: ha.NodeOnline, mode: ha.ModeShutdown},
		"after a policy migrate": {state: ha.NodeOnline, mode: ha.ModeMaintenance},
	} {
		t.Run(name, func(t *testing.T) {
			m := c.lab(t, 2*time.Minute, readyTarget)
			a := m.call("migrate", "vm:100", "node2")
			require.Equal(t, answer{}, a)
			require.Equal(t, "migrate vm:100 node2\n", m.Files[store.CommandsFile])
			require.Equal(t, testTime.Add(2*time.Minute), m.Time)

			m = c.lab(t, time.Hour, readyTarget)
			a = m.call("relocate", "vm:100", "node2")
			require.Equal(t, cli.ExitFailed, a.exit)
			require.Contains(t, a.stderr, "also after 180 s")
			a = m.call("migrate", "vm:100", "node2", "--wait", "--timeout", "5")
			require.Contains(t, a.stdout, "waiting for node 'node2'")
			require.Contains(t, a.stderr, "also after 5 s")
			require.Empty(t, m.Files[store.CommandsFile])
		})
	}
}

func TestMoveWaitsForANodeThatHasNotJoinedYet(t *testing.T) {
	m := targetCase{state: ha.NodeUnknown, offline: true}.lab(t, 20*time.Second, readyTarget)
	require.Equal(t, answer{}, m.call("migrate", "vm:100", "node2"))
	require.Equal(t, "migrate vm:100 node2\n", m.Files[store.CommandsFile])
}

func TestMoveWaitsBehindTheEndOfAMaintenance(t *testing.T) {
	m := targetCase{state: ha.NodeMaintenance, mode: ha.ModeMaintenance, requested: true}.lab(t, 20*time.Second, readyTarget)
	require.Zero(t, m.call("crm-command", "node-maintenance", "disable", "node2").exit)
	require.Zero(t, m.call("migrate", "vm:100", "node2").exit)
	require.Contains(t, m.Files[store.CommandsFile], "migrate vm:100 node2")
}

func TestMoveAcceptsATargetWhoseClockIsBehind(t *testing.T) {
	behind, later := readyTarget, readyTarget
	behind.lrmAge, later.lrmAge = time.Hour, time.Hour-20*time.Second
	require.Zero(t, behind.lab(t, 20*time.Second, later).call("migrate", "vm:100", "node2").exit)
}

func TestMoveIsRefusedIfTheTargetDoesNotReturn(t *testing.T) {
	for want, c := range map[string]targetCase{
		"it is not online, also after 60 s": {state: ha.NodeUnknown, offline: true},
		"it is in maintenance":              {state: ha.NodeMaintenance, mode: ha.ModeMaintenance, requested: true},
	} {
		m := c.lab(t, time.Hour, c)
		a := m.call("migrate", "vm:100", "node2")
		require.Equal(t, "cannot migrate resource 'vm:100' to node 'node2': "+want+"\n", a.stderr)
		require.Equal(t, cli.ExitFailed, a.exit)
		require.Empty(t, m.Files[store.CommandsFile])
	}
}

func TestMoveIsQueuedAtOnce(t *testing.T) {
	for name, c := range map[string]targetCase{
		"for a node that is ready": readyTarget,
		"for the next master":      {state: ha.NodeUnknown, offline: true, masterAge: time.Hour},
	} {
		m := c.lab(t, time.Hour, c)
		require.Equal(t, answer{}, m.call("migrate", "vm:100", "node2"), name)
		require.Equal(t, "migrate vm:100 node2\n", m.Files[store.CommandsFile], name)
		require.Equal(t, testTime, m.Time, name)
	}
}
