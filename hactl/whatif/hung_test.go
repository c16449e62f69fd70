package whatif_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/hactl/whatif/whatiftest"
	"pveha/node/hang"
)

func TestHungMemberPreventsEveryRecoveryButItsOwn(t *testing.T) {
	s, err := whatiftest.Take(cluster(t, threeNodes()), hang.Fault{Node: "node3", Condition: hang.Hung})
	require.NoError(t, err)
	other, err := s.Fail("node2")
	require.NoError(t, err)
	require.False(t, other.Survived())
	require.Empty(t, other.Fencing)
	lostOn := map[string]bool{}
	for _, change := range other.Services {
		lostOn[change.From] = change.Lost
	}
	require.True(t, lostOn["node1"], "the healthy node is reset")

	itself, err := s.Fail("node3")
	require.NoError(t, err)
	require.True(t, itself.Survived())

	for _, node := range []string{"node2", "node3"} {
		objections, err := s.Objections(whatif.Absence{Node: node})
		require.NoError(t, err)
		require.Len(t, objections, 1)
		require.Equal(t, whatif.HungMember, objections[0].Kind)
	}
}
