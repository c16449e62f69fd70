package fence

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/testbed/kit/released"
)

// In an upgrade during a failover, today's CRM continues the wait for node3.
func TestReleasedProgressIsContinued(t *testing.T) {
	released.Files(t, "fencing-progress.json", func(t *testing.T, stored []byte) {
		var p Progress
		require.NoError(t, json.Unmarshal(stored, &p))
		released.Again(t, stored, p)

		var first Sample
		first.Version.Known = true
		first.Version.MembersVersion = p.Version
		first.Version.Ended = p.Watched + 1
		d := NewDetector("node1", first.Version.Ended, nil)
		d.Resume(p, "boot", first, nodestate.LastSeen{})
		since, isAbsent := d.Watch.Absent("node3")
		require.True(t, isAbsent)
		require.EqualValues(t, 1016, since)
	})
}
