package simulator

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A node in maintenance gives up on a pinned guest after five minutes, and leaves maintenance to stop
// it. The master then sees it online, for as long as it takes to go down.
func TestGuestIsNotSentBackToNodeThatGoesDown(t *testing.T) {
	for _, verb := range []string{"shutdown", "reboot"} {
		for _, byHand := range []string{"", `["crm node3 enable-node-maintenance"],`} {
			for _, rule := range []string{"", "node-affinity: home\n\tnodes node3\n\tresources vm:101,ct:104\n"} {
				s, err := dir{
					fileServices: `{"vm:101": {"node": "node3", "state": "started"}, "vm:103": {"node": "node3", "state": "started"},
						"ct:104": {"node": "node3", "state": "started"}}`,
					"rules_config":   "node-affinity: gpu\n\tnodes node3\n\tresources vm:103\n\tstrict 1\n\n" + rule,
					"datacenter.cfg": `{"ha": {"shutdown_policy": "migrate"}}`,
					fileCommands:     `[["power node1 on", "power node2 on", "power node3 on"], ` + byHand + `["` + verb + ` node3"], ["delay 300"]]`,
				}.parse()
				require.NoError(t, err)
				var log strings.Builder
				c, err := New(s, Options{Log: &log})
				require.NoError(t, err)
				require.NoError(t, c.Run())
				up, _, down := strings.Cut(log.String(), "execute power node3 off")
				require.True(t, down, log.String())
				require.Contains(t, up, "'vm:103' found no other node")
				require.Contains(t, up, "service ct:104 - end relocate")
				require.NotContains(t, up, "target = node3", "%s %s %s", verb, byHand, rule)
			}
		}
	}
}
