package simulator

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPowerBoards(t *testing.T) {
	for state, want := range map[string][]string{
		boardWorks: {"board: execute power node3 off", "(by fence device)", "board: execute power node3 on"},
		boardHangs: {"no answer within 30 s", "(by self-fencing timeout)"},
		boardLies:  {"but the node is still on", "stopped by poweroff (watchdog)", "confirms that node 'node3' is off"},
		boardNone:  {"stopped by poweroff (watchdog)", "(by self-fencing timeout)"},
	} {
		s, err := dir{
			fileServices:   `{"vm:103": {"node": "node3", "state": "started"}}`,
			fileDatacenter: `{"fencing": "hardware"}`,
			fileCommands:   `[["power node1 on", "power node2 on", "power node3 on", "board node3 ` + state + `"], ["network node3 off"]]`,
		}.parse()
		require.NoError(t, err)
		var log strings.Builder
		c, err := New(s, Options{Log: &log})
		require.NoError(t, err)
		require.NoError(t, c.Run())
		rest := log.String()
		for _, text := range want {
			require.Contains(t, rest, text, state)
			_, rest, _ = strings.Cut(rest, text)
		}
		require.Equal(t, []string{"node1"}, c.View().Guests[0].Runs, state)
		require.False(t, c.nodes["node3"].network, "a board does not mend a cable")
	}
}
