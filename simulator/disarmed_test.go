package simulator

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The worst bug found in the Perl stack: the cluster is disarmed with mode ignore and a
// node loses its network. When the cluster is armed again, the node's guests are
// started on other nodes while they still run.
func TestGuestOfADisarmedNodeIsNotStartedTwice(t *testing.T) {
	files := dir{
		fileServices: `{"vm:101": {"node": "node2", "state": "started"}}`,
		fileCommands: `[["power node1 on", "power node2 on", "power node3 on"],
			["crm node1 disarm-ha ignore"], ["network node2 off"], ["crm node1 arm-ha"]]`,
	}
	runsOn := func(perl func() Daemons) []string {
		s, err := files.parse()
		require.NoError(t, err)
		c, err := New(s, Options{Perl: perl})
		require.NoError(t, err)
		require.NoError(t, c.Run())
		return c.View().Guests[0].Runs
	}
	require.Equal(t, []string{"node2"}, runsOn(nil))
	require.Equal(t, []string{"node1", "node2"}, runsOn(reference), "as the Perl stack does")
}
