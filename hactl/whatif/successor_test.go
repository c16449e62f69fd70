package whatif_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

func TestLossOfTheMasterNeedsASuccessor(t *testing.T) {
	s := newCheckedSite(t, "ceph:vm-100-disk-0")
	s.lrms["node2"].Fitness.CRM = &ha.Condition{Fault: "its CRM does not run"}
	require.True(t, s.fail("node1").Survived(), "node3 takes over")

	s.lrms["node3"].Fitness.CRM = &ha.Condition{Fault: "its CRM keeps crashing"}
	r := s.fail("node1")
	require.Equal(t, []whatif.Problem{{
		Kind: whatif.NoMaster,
		Text: "no remaining node could become master, so nothing would be recovered (node2: its CRM does not run; node3: its CRM keeps crashing)",
	}}, r.Problems)
	require.True(t, r.Services[0].Lost)
	require.Empty(t, r.Fencing)
	require.Equal(t, &r.Problems[0], s.model().Obstacle("node1"))
	require.True(t, s.fail("node2").Survived(), "the master remains")

	s.lrms["node3"].Timestamp -= 3600
	require.Nil(t, s.model().Obstacle("node1"), "an old report says nothing about the CRM")
}
