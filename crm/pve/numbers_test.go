package pve

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

func TestNumbers(t *testing.T) {
	for text, want := range map[string]uint64{
		"": 0, "U": 0, "-1": 0, "NaN": 0, "nan": 0, "inf": 1<<63 - 1, "1e400": 1<<63 - 1, "12.9": 12, "1e3": 1000,
	} {
		require.Equal(t, want, memory(text), text)
	}
	require.Equal(t, "", column(store.UsageRow{"1"}, 3))
	require.Equal(t, "", column(nil, 0))
}
