package availability

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNodeWaitIsOnlyForANodeThatWasShutDown(t *testing.T) {
	excuses := func(before, waiting, running string) []excuse {
		return findNodeWait(run(phase{1, before}, phase{switchedOffFor, "- - -"}, phase{60, waiting}, phase{100, running}), 0)
	}
	require.Len(t, excuses("m1 m2 m", "m m -", "m1 m2 -"), 1)
	require.Empty(t, excuses("m1 m2 -", "m m -", "m1 m2 -"), "the node was off before")
	require.Empty(t, excuses("m1 m2 m", "m m m", "m1 m2 m"), "all nodes are back")
}
