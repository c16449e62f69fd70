package fence

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnseenReturn(t *testing.T) {
	t.Run("when a node may have been back", func(t *testing.T) {
		for steps, want := range map[string]bool{
			"join leave wait":                 true,
			"join leave wait wait":            false,
			"join leave forget wait":          false,
			"join leave wait wait blink wait": true,
			"join leave blink wait wait":      false,
			"join leave wait wait restart":    true,
			"join leave wait wait join leave": true,
			"join leave wait blind wait":      true,
		} {
			watch, _ := watched(steps)
			require.Equal(t, want, watch.MayHaveRejoined("b", 20), steps)
		}
	})

	t.Run("change that was seen is no return", func(t *testing.T) {
		for changes, want := range map[int64]bool{1: false, 2: true} {
			watch, w := watched("join leave wait wait")
			w.version.Changes += changes
			watch.Update(w.look("b", "c"))
			require.Equal(t, want, watch.MayHaveRejoined("b", 20), changes)
		}
	})
}
