package commands

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

func TestSwitchOffAfterAClusterShutdown(t *testing.T) {
	for state, want := range map[ha.DisarmState]string{
		ha.Disarming: "node2 must not be switched off.",
		ha.Disarmed:  "The cluster is shut down, and node2 can be switched off. Shut it down properly, because vm:300 may still run there.",
	} {
		s := &snapshot.Snapshot{Online: map[string]bool{"node1": true, "node2": true}, Manager: &ha.ManagerStatus{
			MasterNode: "node1",
			NodeStatus: map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeOnline},
			Proofs:     &ha.Proofs{Cluster: &ha.Cluster{Phase: ha.ClusterOff}},
			Disarm:     &ha.Disarm{State: state},
		}}
		outside := whatif.Unmanaged{Running: []ha.SID{"vm:300"}}
		verdict := newSwitchOff(s, &whatif.Report{Failed: []string{"node2"}}, outside, &Downtime{Reasons: []string{"no quorum"}})
		require.Equal(t, want, verdict.Summary)
		require.Equal(t, state == ha.Disarmed, verdict.Possible)
	}
}
