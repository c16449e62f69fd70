package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// daemons are the statuses of the lab, which are written anew every second while a command waits.
type daemons struct {
	*Memory
	master *ha.ManagerStatus
	lrms   map[string]*ha.LRMStatus
}

func newDaemons() daemons {
	d := daemons{Memory: lab(), lrms: map[string]*ha.LRMStatus{}, master: &ha.ManagerStatus{
		MasterNode: "node1", NodeStatus: map[string]ha.NodeState{},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {Node: "node1", State: ha.Started, UID: "a"}},
	}}
	for _, node := range d.NodeNames {
		d.master.NodeStatus[node] = ha.NodeOnline
		d.lrms[node] = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive}
	}
	return d
}

func (d daemons) write() {
	d.master.Timestamp = ha.Epoch(d.Time.Unix())
	d.Files[store.ManagerStatusFile] = string(d.master.Encode())
	for node, lrm := range d.lrms {
		lrm.Timestamp = d.master.Timestamp
		d.Files[store.LRMStatusFile(node)] = string(lrm.Encode())
	}
}

// wait runs a crm-command with --wait. The master takes it after 2 s, and each step happens at its second.
func (d daemons) wait(command string, steps map[int]func()) answer {
	d.write()
	d.OnSleep = func() {
		second := int(d.Time.Sub(testTime).Seconds())
		if second == 2 {
			d.Files[store.CommandsFile] = ""
		}
		if step := steps[second]; step != nil {
			step()
		}
		d.write()
	}
	return d.call(strings.Fields("crm-command " + command + " --wait --timeout 100")...)
}

func (d daemons) setLRMs(state ha.LRMState, mode ha.LRMMode, nodes ...string) func() {
	return func() {
		for _, node := range nodes {
			d.lrms[node] = &ha.LRMStatus{State: state, Mode: mode}
		}
	}
}

func (d daemons) setDisarm(mode ha.DisarmMode, state ha.DisarmState) func() {
	return func() { d.master.Disarm = &ha.Disarm{Mode: mode, State: state} }
}

func (d daemons) setService(status ha.ServiceStatus) func() {
	return func() { d.master.ServiceStatus["vm:100"] = &status }
}

func TestDisarmWait(t *testing.T) {
	t.Run("ends when the master reports it", func(t *testing.T) {
		d := newDaemons()
		a := d.wait("disarm-ha freeze", map[int]func(){
			3:  d.setDisarm(ha.DisarmFreeze, ha.Disarming),
			9:  d.setLRMs(ha.LRMWaitForAgentLock, ha.ModeDisarm, "node1", "node2", "node3"),
			13: d.setDisarm(ha.DisarmFreeze, ha.Disarmed),
		})
		require.Equal(t, answer{stdout: `[   0 s] the CRM has not taken the command yet
[   2 s] HA is still armed
[   3 s] HA is disarming
[   3 s] node node1 has not released its watchdog
[   3 s] node node2 has not released its watchdog
[   3 s] node node3 has not released its watchdog
[  13 s] HA is disarmed
`}, a)
	})
	t.Run("names what holds it up", func(t *testing.T) {
		d := newDaemons()
		a := d.wait("disarm-ha freeze", map[int]func(){
			1: d.setService(ha.ServiceStatus{Node: "node1", State: ha.Migrate, Target: "node2"}),
			3: d.setDisarm(ha.DisarmFreeze, ha.Disarming),
			9: d.setLRMs(ha.LRMWaitForAgentLock, ha.ModeDisarm, "node2", "node3"),
		})
		require.Equal(t, cli.ExitProblem, a.exit)
		require.Equal(t, `not done after 100 s; the request stays active
- HA is disarming
- vm:100: migrate on node1, which has to end first
- node node1 has not released its watchdog
`, a.stderr)
	})
	t.Run("names the absent peer of a lone node", func(t *testing.T) {
		d := newDaemons()
		d.lrms["node1"].Answer = ha.Answer{Current: true, Contested: true, Holds: true, Left: []string{"node2"}}
		a := d.wait("disarm-ha freeze", map[int]func(){3: d.setDisarm(ha.DisarmFreeze, ha.Disarming)})
		require.Contains(t, a.stderr, "on node1 the watchdog cannot be closed while 'node2' is away")
		require.Contains(t, d.call("status").stdout, "watchdog node1 (the watchdog cannot be closed while 'node2' is away")
	})
	t.Run("refused", func(t *testing.T) {
		a := newDaemons().wait("disarm-ha freeze", nil)
		require.Equal(t, cli.ExitFailed, a.exit)
		require.Contains(t, a.stderr, "the master has not accepted it")
	})
	t.Run("already disarmed with another mode", func(t *testing.T) {
		d := newDaemons()
		d.setDisarm(ha.DisarmIgnore, ha.Disarmed)()
		a := d.wait("disarm-ha freeze", nil)
		require.Equal(t, cli.ExitFailed, a.exit)
		require.Equal(t, "HA is already disarmed with the resource mode 'ignore': arm it first\n", a.stderr)
	})
	t.Run("a node without quorum does not trust its files", func(t *testing.T) {
		d := newDaemons()
		a := d.wait("disarm-ha freeze", map[int]func(){
			1: func() { d.HasQuorum = false },
			2: d.setDisarm(ha.DisarmFreeze, ha.Disarmed),
		})
		require.Equal(t, cli.ExitProblem, a.exit)
		require.Contains(t, a.stderr, "there is no quorum on node 'node1'")
	})
}

func TestArmWait(t *testing.T) {
	d := newDaemons()
	d.setDisarm(ha.DisarmFreeze, ha.Disarmed)()
	d.setLRMs(ha.LRMWaitForAgentLock, ha.ModeDisarm, d.NodeNames...)()
	d.setService(ha.ServiceStatus{Node: "node1", State: ha.Freeze})()
	a := d.wait("arm-ha", map[int]func(){
		3:  func() { d.master.Disarm = nil },
		8:  d.setLRMs(ha.LRMWaitForAgentLock, ha.ModeActive, d.NodeNames...),
		13: d.setService(ha.ServiceStatus{Node: "node1", State: ha.Started}),
		18: d.setLRMs(ha.LRMActive, ha.ModeActive, "node1"),
	})
	require.Equal(t, answer{stdout: `[   0 s] the CRM has not taken the command yet
[   2 s] HA is still disarmed
[   3 s] the services of node node1 are still frozen, its LRM: disarm mode
[   8 s] the services of node node1 are still frozen, its LRM: idle
[  13 s] node node1 has not armed its watchdog, its LRM: wait_for_agent_lock
[  18 s] HA is armed
`}, a)
}

func TestDisableMaintenanceWait(t *testing.T) {
	const begin = `[   0 s] the CRM has not taken the command yet
[   2 s] node node2 is in state maintenance, its LRM: maintenance mode
[   5 s] node node2 is online
`
	away := ha.ServiceStatus{Node: "node1", State: ha.Started, MaintenanceNode: "node2"}
	moving := ha.ServiceStatus{Node: "node1", State: ha.Migrate, Target: "node2"}
	for name, c := range map[string]struct {
		service map[int]ha.ServiceStatus
		rest    string
	}{
		"the service returns": {
			map[int]ha.ServiceStatus{6: moving, 50: {Node: "node2", State: ha.Started}},
			"[   6 s] vm:100: migrate from node1\n[  50 s] node node2 has left maintenance\n",
		},
		"its migration fails": {
			map[int]ha.ServiceStatus{6: moving, 9: {Node: "node1", State: ha.Started}},
			"[   6 s] vm:100: migrate from node1\n[   9 s] vm:100: starting, stays on node1\n[   9 s] node node2 has left maintenance\n",
		},
		"a rule keeps it away": {
			nil,
			"[  34 s] vm:100: starting, stays on node1\n[  34 s] node node2 has left maintenance\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDaemons()
			d.master.NodeStatus["node2"] = ha.NodeMaintenance
			d.setLRMs(ha.LRMWaitForAgentLock, ha.ModeMaintenance, "node2")()
			d.setService(away)()
			steps := map[int]func(){5: func() { d.master.NodeStatus["node2"] = ha.NodeOnline }}
			for second, status := range c.service {
				steps[second] = d.setService(status)
			}
			require.Equal(t, answer{stdout: begin + c.rest}, d.wait("node-maintenance disable node2", steps))
		})
	}
}
