package hactl_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/outlook"
	"pveha/internal/ha"
)

// A site has no editor, so these calls would panic if they queued a request.
func TestRequestsHaveADryRun(t *testing.T) {
	s := soundSite(t)
	moved := s.service("vm:100", "node3", "scsi0: ceph:a")
	s.service("vm:101", "node2", "scsi0: nas:a")
	s.says(0, "migrate vm:100 node1 --dry-run --wait", "Nothing was changed", "vm:100 node3 node1 started")
	s.says(0, "relocate vm:100 node2 --dry-run --json", `"to": "node2"`)
	s.says(1, "migrate vm:101 node1 --dry-run", "cannot move to node1", "'nas'")
	s.says(255, "migrate vm:100 node1 --json", "needs --wait")
	require.Equal(t, s.call(0, "simulate --maintenance node3"), s.call(0, "node maintenance enable node3 --dry-run"))

	s.status.NodeStatus["node1"], s.lrms["node1"].Mode, moved.MaintenanceNode = ha.NodeMaintenance, ha.ModeMaintenance, "node1"
	s.status.NodeRequest = map[string]ha.NodeRequest{"node1": {Maintenance: true}}
	s.says(0, "crm-command node-maintenance disable node1 --dry-run", "vm:100 node3 node1 started")
	s.says(1, "migrate vm:100 node1 --dry-run", "not on node1, which is in the state 'maintenance'")
}

func TestShortFormsOfCommands(t *testing.T) {
	s := soundSite(t)
	s.service("vm:100", "node3", "scsi0: ceph:a")
	s.files["ha/rules.cfg"] = strictRule("node3")
	require.Equal(t, s.call(0, "status --json"), s.call(0, "cluster status --json"))
	s.says(0, "rules set pin --nodes node1,node2 --dry-run", "vm:100 node3 node1")
	s.says(255, "rules set none --nodes node1 --dry-run", "not enough arguments")
}

func TestExplainNamesThePriorityAsTheReason(t *testing.T) {
	s := soundSite(t)
	s.service("vm:100", "node3", "scsi0: ceph:a")
	s.files["ha/rules.cfg"] = strictRule("node3:2,node2:1")
	s.says(0, "explain vm:100", "it has the highest priority", "node2: online, allowed")
}

func TestOutlookSaysNothingToDoOnlyIfThatIsAll(t *testing.T) {
	s := soundSite(t)
	s.service("vm:100", "node3", "scsi0: ceph:a")
	s.offline = "node3"
	outcomes := func() []outlook.Outcome {
		var status struct{ Lost []outlook.Loss }
		require.NoError(t, json.Unmarshal([]byte(s.call(0, "status --json")), &status))
		return status.Lost[0].Outcomes
	}
	require.Equal(t, "Nothing to do", outcomes()[0].Remedy)

	s.service("vm:101", "node3", "scsi0: thin:a")
	require.Equal(t, "That happens by itself", outcomes()[0].Remedy)
	require.Contains(t, outcomes()[1].Remedy, "move its configuration file back")

	// The master has begun its wait anew, long after the loss.
	s.lrms["node3"].Timestamp -= 240
	s.status = s.status.WithWaits(map[ha.SID]ha.Wait{"vm:100": {For: ha.WaitFencing, What: "node3", Since: s.status.Timestamp, Deadline: s.status.Timestamp + 100}})
	require.Equal(t, outlook.Automatic, outcomes()[0].Result)
	require.Contains(t, outcomes()[0].Remedy, "much later than usual")
}

func TestAddWarnsOnlyOnATerminal(t *testing.T) {
	s := soundSite(t)
	s.guest("vm:100", "node3", "scsi0: thin:a")
	s.guest("vm:101", "node3", "scsi0: ceph:a")
	s.editor = hactl.NewMemory()
	require.Empty(t, s.call(0, "add vm:100"))

	s.terminal = hactl.NarrowTerminal
	s.says(0, "add vm:100", "warning: vm:100: if node3 then failed", "'thin' is local")
	require.Empty(t, s.call(0, "add vm:101"))
	require.NotContains(t, s.call(1, "add vm:100 --dry-run"), "warning")
}
