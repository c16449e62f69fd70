package ha_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

// Keys that are not known would be written again too. So the tests also check that there
// are none.

func TestReleasedManagerStatus(t *testing.T) {
	released.Files(t, "manager_status", func(t *testing.T, stored []byte) {
		status, err := ha.ParseManagerStatus("manager_status", stored)
		require.NoError(t, err)
		released.Whole(t, stored, status.Encode())
		require.Empty(t, status.Extra)
		require.Empty(t, status.Disarm.Extra)
		for sid, s := range status.ServiceStatus {
			require.Empty(t, s.Extra, sid)
			require.Empty(t, s.Raw, sid)
		}
		for node, r := range status.NodeRequest {
			require.Empty(t, r.Extra, node)
			require.Empty(t, r.Raw, node)
		}
	})
}

func TestReleasedLRMStatus(t *testing.T) {
	released.Files(t, "lrm_status", func(t *testing.T, stored []byte) {
		status, err := ha.ParseLRMStatus("lrm_status", stored)
		require.NoError(t, err)
		released.Whole(t, stored, status.Encode())
		require.Empty(t, status.Extra)
		for uid, r := range status.Results {
			require.Empty(t, r.Extra, uid)
		}
	})
}
