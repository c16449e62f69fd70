package storm

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/scenario"
)

// How long the cluster file system may fail before a node is reset, at any time within
// a round. These numbers are in docs/design/behaviour.md.
func TestOutageOfTheFileSystemCostsNoNode(t *testing.T) {
	for _, outage := range []struct {
		name   string
		events []string
		lasts  time.Duration
	}{
		{"pmxcfs hangs on a node", []string{"stall node3"}, time.Minute},
		{"pmxcfs hangs everywhere", []string{"stall node1", "stall node2", "stall node3", "stall node4"}, time.Minute},
		// The master does not see the node any more. Its count may start up to ten
		// seconds earlier.
		{"pmxcfs is dead on a node", []string{"fs-kill node1"}, 48 * time.Second},
	} {
		t.Run(outage.name, func(t *testing.T) {
			t.Parallel()
			for begin := 200 * time.Second; begin < 210*time.Second; begin += 700 * time.Millisecond {
				h := uneventful(6 * time.Minute)
				for _, event := range outage.events {
					verb, node, _ := strings.Cut(event, " ")
					h.Events = append(h.Events, scenario.Event{At: begin, Verb: verb, Args: []string{node, scenario.FormatSeconds(outage.lasts)}})
				}
				r := run(t, h)
				require.Nil(t, r.Violation)
				require.NotContains(t, r.Log(), "goes off", "it began at %s", begin)
			}
		})
	}
}
