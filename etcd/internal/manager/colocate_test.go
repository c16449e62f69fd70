package manager

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestColocateMovesOnlyNewStoppedServices(t *testing.T) {
	stopped, runs := finding{Exists: true}, finding{Exists: true, Runs: true}
	target, movable := gatheringNode(map[string]map[string]finding{
		"web":       {"a": stopped, "b": runs},
		"db":        {"a": stopped, "b": runs},
		"managed":   {"a": stopped, "b": stopped},
		"new":       {"a": stopped, "b": stopped},
		"elsewhere": {"a": runs, "b": stopped},
		"unknown":   {"a": {Error: "no answer"}, "b": stopped},
		"missing":   {"a": stopped},
	}, []string{"web", "new", "elsewhere", "unknown", "missing"})
	require.Equal(t, "b", target)
	require.Equal(t, []string{"new"}, movable)

	_, movable = gatheringNode(map[string]map[string]finding{"new": {"a": stopped}}, []string{"new"})
	require.Empty(t, movable)
}
