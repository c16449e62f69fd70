package clock

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTimeSinceBootGoesOn(t *testing.T) {
	before := System{}.Boot()
	require.Positive(t, before)
	require.LessOrEqual(t, before, System{}.Boot())
}
