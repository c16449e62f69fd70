package whatif_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// newCheckedSite returns three nodes that report their fitness, with vm:100 on node1.
func newCheckedSite(t *testing.T, disk string, unfit ...string) *site {
	t.Helper()
	s := newSite(t, 3)
	s.service("vm:100", "node1", "scsi0: "+disk)
	s.status.Proofs.MovesUnstarted = true
	for _, lrm := range s.lrms {
		lrm.Fitness.Watchdog = &ha.Condition{}
		lrm.Guests = map[ha.SID]ha.Presence{}
	}
	s.lrms["node1"].Guests["vm:100"] = ha.Presence{}
	for _, node := range unfit {
		s.lrms[node].Fitness.Watchdog = &ha.Condition{Fault: "it cannot open a watchdog"}
	}
	return s
}

func TestLossBesideUnfitNodes(t *testing.T) {
	const shared = "ceph:vm-100-disk-0"
	r := newCheckedSite(t, shared, "node2").fail("node1")
	require.True(t, r.Survived())
	require.Equal(t, "node3", r.Services[0].To)

	r = newCheckedSite(t, shared, "node2", "node3").fail("node1")
	require.False(t, r.Survived())
	require.True(t, r.Services[0].Lost)
	require.Contains(t, r.Problems[0].Text, "cannot open a watchdog")

	olderMaster := newCheckedSite(t, shared, "node2")
	olderMaster.status.Proofs.MovesUnstarted = false
	require.False(t, olderMaster.fail("node1").Survived(), "it chooses node2")
}

func TestLossOfTheOnlyDisk(t *testing.T) {
	r := newCheckedSite(t, "tank:vm-100-disk-0").fail("node1")
	require.False(t, r.Survived())
	require.Equal(t, whatif.CannotStart, r.Problems[0].Kind)
	require.True(t, r.Services[0].Lost)
}

func TestExplanationKnowsWhereTheDisksAre(t *testing.T) {
	s := newCheckedSite(t, "tank:vm-100-disk-0")
	entry := s.status.ServiceStatus["vm:100"]
	entry.Running, entry.Unstarted.Origin = false, "node2"
	clear(s.lrms["node1"].Guests)
	e, err := s.model().Explain("vm:100")
	require.NoError(t, err)
	for _, v := range e.Nodes {
		require.Equal(t, v.Node == "node2", v.Start.Verdict == feasible.Yes, v.Node)
	}
}

func TestNoReturnToAnUnfitNode(t *testing.T) {
	s := newCheckedSite(t, "ceph:vm-100-disk-0", "node2")
	plan, err := s.model().Return(whatif.ReturnRequest{Node: "node2", Guests: []whatif.Returning{{SID: "vm:100", From: "node1", Running: true}}})
	require.NoError(t, err)
	require.Contains(t, plan.Guests[0].Blocked, "cannot open a watchdog")
}

func TestPreferenceGivesWayOnlyUnderThisRelease(t *testing.T) {
	for master, survives := range map[string]bool{"0.22.0": true, "0.21.0": false} {
		s := newSite(t, 3)
		s.service("vm:100", "node2")
		s.service("vm:101", "node3")
		s.files["ha/rules.cfg"] = "node-affinity: loose\n\tnodes node2,node3\n\tresources vm:100,vm:101\n\n" +
			"resource-affinity: apart\n\taffinity negative\n\tresources vm:100,vm:101\n"
		s.lrms["node1"].Version = master
		require.Equal(t, survives, s.fail("node3").Survived(), master)
	}
}
