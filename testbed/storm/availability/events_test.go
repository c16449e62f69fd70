package availability

import (
	"io/fs"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
	"pveha/testbed/storm"
)

const manualPage = "../../../docs/design/availability.md"

func TestOrdinaryEventsAreNoWorseThanWithPerl(t *testing.T) {
	comparisons := make([]*Comparison, len(Events))
	t.Run("event", func(t *testing.T) {
		for i, e := range Events {
			t.Run(e.Name, func(t *testing.T) {
				t.Parallel()
				c, err := Compare(e)
				require.NoError(t, err)
				comparisons[i] = c
				assert.Empty(t, c.Failures(), "see pve-ha-storm replay testbed/storm/availability/events/%s.storm", e.Name)
			})
		}
	})
	if !slices.Contains(comparisons, nil) { // -run may have selected some
		golden.Section(t, manualPage, "events", Table(comparisons))
	}
}

// A measurement ignores the invariants, so they are checked here.
func TestOrdinaryEventsBreakNoInvariant(t *testing.T) {
	for _, e := range Events {
		t.Run(e.Name, func(t *testing.T) {
			t.Parallel()
			h, err := load("events/" + e.Name)
			require.NoError(t, err)
			r, err := storm.Run(h)
			require.NoError(t, err)
			require.Nil(t, r.Violation)
		})
	}
}

func TestEventFilesAreAllPlayed(t *testing.T) {
	var played []string
	for _, e := range Events {
		played = append(played, "events/"+e.Name+".storm")
	}
	played = slices.Concat(played, hazardScenarios(t), uncleanScenarios(t))
	files, err := fs.Glob(scenarios, "*/*")
	require.NoError(t, err)
	require.Subset(t, played, files)
}
