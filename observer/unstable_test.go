package observer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/history"
	"pveha/internal/store"
)

// ignoredStop returns a recording in which the stop of a guest is requested in the middle of a round. The master then
// writes the given number of statuses without reacting.
func ignoredStop(t *testing.T, statuses int) []change {
	t.Helper()
	changes := live(t, "live-1")
	steady := changes[0].T + 22
	changes = slices.DeleteFunc(changes, func(c change) bool { return c.T > steady })
	latest := map[string]change{}
	for _, c := range changes {
		latest[c.File] = c
	}
	status, resources := latest[store.ManagerStatusFile], latest["ha/resources.cfg"]
	resources.T = status.T + 4
	resources.Data = new(strings.Replace(*resources.Data, "ct: 200\n", "ct: 200\n\tstate stopped\n", 1))
	changes = append(changes, resources)
	stamp := func(c change) string { return fmt.Sprint(`"timestamp":`, int64(c.T)) }
	require.Contains(t, *status.Data, stamp(status))
	for i := range statuses {
		next := status
		next.T += float64(10 * (i + 1))
		next.Data = new(strings.Replace(*status.Data, stamp(status), stamp(next), 1))
		changes = append(changes, next)
	}
	return changes
}

func TestInputThatChangesDuringARound(t *testing.T) {
	t.Run("slow master may have read it before the change", func(t *testing.T) {
		r := newStage(t).play(ignoredStop(t, 1))
		require.Empty(t, r.Findings)
		require.Contains(t, fmt.Sprint(r.NotCompared), "the cluster changed while the master decided")
	})

	t.Run("difference is reported once the input has been stable for a round", func(t *testing.T) {
		r := newStage(t).play(ignoredStop(t, 3))
		require.Len(t, r.Findings, 1)
		require.Equal(t, history.Difference{
			Subject: "ct:200", Before: "started on node3, running", Perl: "started on node3, running", Native: "request_stop on node3",
		}, r.Findings[0].Difference)
	})
}
