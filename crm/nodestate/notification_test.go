package nodestate_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

func TestFenceNotification(t *testing.T) {
	status := &ha.ManagerStatus{
		MasterNode: "n1",
		Timestamp:  1234,
		NodeStatus: map[string]ha.NodeState{"n2": ha.NodeUnknown, "n1": ha.NodeOnline},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{
			"vm:200": {State: ha.Fence, Node: "n2"},
			"ct:100": {State: ha.Started, Node: "n1", Running: true},
		},
	}
	start := nodestate.FenceNotification{Prefix: nodestate.PrefixStart, FailedNode: "n2", Subject: "Try to fence node 'n2'"}.With(status)
	end := nodestate.FenceNotification{Prefix: nodestate.PrefixSuccess, FailedNode: "n2", Subject: "fencing: acknowledged - got agent lock for node 'n2'"}.With(status)

	want := nodestate.FenceNotification{
		Prefix:     "FENCE",
		Subject:    "Try to fence node 'n2'",
		FailedNode: "n2",
		MasterNode: "n1",
		Timestamp:  1234,
		Nodes:      []nodestate.NodeEntry{{Node: "n1", Status: ha.NodeOnline}, {Node: "n2", Status: ha.NodeUnknown}},
		Resources: []nodestate.ServiceEntry{
			{SID: "ct:100", State: ha.Started, Node: "n1", Running: true},
			{SID: "vm:200", State: ha.Fence, Node: "n2"},
		},
	}
	require.Equal(t, want, start)
	want.Prefix = "SUCCEED"
	want.Subject = "fencing: acknowledged - got agent lock for node 'n2'"
	want.Success = true
	require.Equal(t, want, end)

	text, err := json.Marshal(&end)
	require.NoError(t, err)
	require.JSONEq(t, `{
		"fence-prefix": "SUCCEED",
		"fence-status": "fencing: acknowledged - got agent lock for node 'n2'",
		"is-success": true,
		"failed-node": "n2",
		"master-node": "n1",
		"fence-timestamp": 1234,
		"nodes": [{"node": "n1", "status": "online"}, {"node": "n2", "status": "unknown"}],
		"resources": [
			{"resource": "ct:100", "state": "started", "node": "n1", "running": true},
			{"resource": "vm:200", "state": "fence", "node": "n2", "running": false}
		]
	}`, string(text))
	require.Equal(t, map[string]string{"type": "fencing", "hostname": "n2"}, end.Fields())
}
