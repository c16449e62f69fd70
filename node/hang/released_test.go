package hang_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/node/hang"
	"pveha/testbed/kit/released"
)

// The samples have the process groups of corosync that the daemons of the release have joined, with their node IDs.
func TestReleasedGroupsNameTheMember(t *testing.T) {
	for name, want := range map[string]hang.Condition{
		"process-groups-hung.json":      hang.Hung,
		"process-groups-suspected.json": hang.Suspected,
	} {
		released.Files(t, name, func(t *testing.T, stored []byte) {
			c := &cluster{}
			require.NoError(t, json.Unmarshal(stored, &c.groups))
			require.Equal(t, map[string]hang.Condition{"n3": want}, c.survey(t))
		})
	}
}
