package barrier

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

// The LRM of n3 has restarted, and can write neither its status nor a request.
func TestReleasedListOfABlockedLRM(t *testing.T) {
	released.Files(t, "ha-go-reports-blocked", func(t *testing.T, stored []byte) {
		var m reportMessage
		require.NoError(t, json.Unmarshal(stored, &m))
		released.Again(t, stored, m)
		require.Equal(t, m.Reports["n3"].Version, m.Unwritten.Blocked)
	})
}
