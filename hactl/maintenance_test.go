package hactl

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/commands"
	"pveha/internal/ha"
	"pveha/internal/store"
)

var enableNode2 = []string{"crm-command", "node-maintenance", "enable", "node2"}

// maintenanceCase is a cluster, with what it knows of node2.
type maintenanceCase struct {
	state               ha.NodeState
	requested, disarmed bool
	offline, idle       bool // node2 is no member; the master has stopped
	queue               string
	refusal             string
}

func (c maintenanceCase) lab() *Memory {
	m := lab()
	status := &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: ha.Epoch(testTime.Unix()),
		NodeStatus:  map[string]ha.NodeState{"node1": ha.NodeOnline, "node3": ha.NodeOnline},
		NodeRequest: map[string]ha.NodeRequest{"node2": {Maintenance: c.requested}},
	}
	if c.state != "" {
		status.NodeStatus["node2"] = c.state
	}
	if c.disarmed {
		status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming}
	}
	if c.idle {
		status.Timestamp -= 3600
	}
	if c.offline {
		m.Offline = []string{"node2"}
	}
	m.Files[store.ManagerStatusFile], m.Files[store.CommandsFile] = string(status.Encode()), c.queue
	return m
}

func TestMaintenanceIsRefusedWhereTheMasterWouldIgnoreIt(t *testing.T) {
	const disarmed, offline = "HA stack is disarmed", "node is not online"
	for name, c := range map[string]maintenanceCase{
		"online":                   {state: ha.NodeOnline},
		"unknown":                  {state: ha.NodeUnknown, refusal: offline},
		"being fenced":             {state: ha.NodeFence, refusal: offline},
		"gone":                     {state: ha.NodeGone, refusal: offline},
		"just lost":                {state: ha.NodeOnline, offline: true, refusal: offline},
		"not tracked":              {refusal: "node is not tracked by HA"},
		"shutting down":            {state: ha.NodeMaintenance},
		"down after that":          {state: ha.NodeMaintenance, offline: true},
		"repeated":                 {state: ha.NodeMaintenance, requested: true},
		"repeated at once":         {state: ha.NodeOnline, queue: "enable-node-maintenance node2\n"},
		"repeated for a lost node": {state: ha.NodeUnknown, offline: true, requested: true},
		"behind a disable":         {state: ha.NodeMaintenance, requested: true, queue: "disable-node-maintenance node2\n"},
		"lost, behind a disable":   {state: ha.NodeUnknown, requested: true, queue: "disable-node-maintenance node2\n", refusal: offline},
		"lost, another disabled":   {state: ha.NodeUnknown, requested: true, queue: "disable-node-maintenance node3\n"},

		"disarmed":              {state: ha.NodeOnline, disarmed: true, refusal: disarmed},
		"disarmed and repeated": {state: ha.NodeMaintenance, requested: true, disarmed: true, refusal: disarmed},
		"disarmed and lost":     {state: ha.NodeUnknown, disarmed: true, refusal: disarmed},
		"behind arm-ha":         {state: ha.NodeOnline, disarmed: true, queue: "nonsense\narm-ha\n"},
		"behind disarm-ha":      {state: ha.NodeOnline, queue: "disarm-ha ignore\n", refusal: disarmed},
		"behind both":           {state: ha.NodeOnline, queue: "disarm-ha ignore\narm-ha\n"},
		"disarmed again":        {state: ha.NodeOnline, disarmed: true, queue: "arm-ha\ndisarm-ha freeze\n", refusal: disarmed},

		"no master, node is back":    {idle: true, state: ha.NodeUnknown},
		"no master, node has joined": {idle: true},
		"no master, node has left":   {idle: true, state: ha.NodeOnline, offline: true, refusal: offline},
		"no master, disarmed":        {idle: true, state: ha.NodeOnline, disarmed: true, refusal: disarmed},
	} {
		t.Run(name, func(t *testing.T) {
			m := c.lab()
			want, queue := answer{}, c.queue+"enable-node-maintenance node2\n"
			if c.refusal != "" {
				want, queue = answer{stderr: "cannot enable maintenance mode for node 'node2' - " + c.refusal + "\n", exit: cli.ExitFailed}, c.queue
			}
			require.Equal(t, want, m.call(enableNode2...))
			require.Equal(t, queue, m.Files[store.CommandsFile])
			require.Equal(t, answer{}, m.call("crm-command", "node-maintenance", "disable", "node2"), "that is never refused")
		})
	}
}

// The command wakes a CRM, which then finds the nodes as they are.
func TestMaintenanceInAClusterThatNeverHadAMaster(t *testing.T) {
	m := lab()
	m.Files, m.Offline = nil, []string{"node3"}
	require.Equal(t, answer{}, m.call(enableNode2...))
	require.Contains(t, m.call("crm-command", "node-maintenance", "enable", "node3").stderr, "node is not online")
	require.Equal(t, "enable-node-maintenance node2\n", m.Files[store.CommandsFile])
}

func TestMaintenanceRightAfterTheMasterHasTakenArmHA(t *testing.T) {
	m := maintenanceCase{state: ha.NodeOnline, disarmed: true}.lab()
	m.OnSleep = func() { m.Files = maintenanceCase{state: ha.NodeOnline}.lab().Files }
	require.Equal(t, answer{}, m.call(enableNode2...))
	require.Equal(t, "enable-node-maintenance node2\n", m.Files[store.CommandsFile])
}

func TestMaintenanceWithoutQuorumBlamesNoNode(t *testing.T) {
	m := maintenanceCase{state: ha.NodeOnline, offline: true}.lab()
	m.HasQuorum, m.LockErr = false, cli.ErrNoQuorum
	require.Equal(t, answer{stderr: cli.ErrNoQuorum.Error() + "\n", exit: cli.ExitFailed}, m.call(enableNode2...))
}

func TestStatusShowsRequestsForMaintenance(t *testing.T) {
	for queue, queued := range map[string][]bool{
		"migrate vm:100 node2\n":           {false, false, false},
		"disable-node-maintenance node2\n": {false, true, false},
		"enable-node-maintenance node3\n":  {false, false, true},
	} {
		var report commands.StatusReport
		a := maintenanceCase{state: ha.NodeMaintenance, requested: true, queue: queue}.lab().call("status", "--json")
		require.NoError(t, json.Unmarshal([]byte(a.stdout), &report))
		require.Len(t, report.Nodes, 3)
		for i, node := range report.Nodes {
			require.Equal(t, node.Node == "node2", node.Maintenance)
			require.Equal(t, queued[i], node.MaintenanceQueued, queue)
		}
	}
}
