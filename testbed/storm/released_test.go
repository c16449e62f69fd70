package storm

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

// Whether a scenario breaks an invariant depends on today's daemons, and is no self-fencing timeout.
func TestReleasedScenarios(t *testing.T) {
	released.Files(t, "storm/*.storm", func(t *testing.T, stored []byte) {
		h, err := Decode(bytes.NewReader(stored))
		require.NoError(t, err)
		var again bytes.Buffer
		require.NoError(t, h.Encode(&again))
		require.Subset(t, released.Lines(again.Bytes()), released.Lines(stored))
		require.Contains(t, run(t, h).Log(), h.Events[0].String())
	})
}
