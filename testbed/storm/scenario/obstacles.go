package scenario

import (
	"slices"
	"strings"
)

// An obstacle keeps a guest from starting on a node, or makes the node report that it would.

// ObstacleVerbs are the events that add an obstacle.
var ObstacleVerbs = []string{
	"mux-down", "crash-loop", "crm-disabled", "storage-offline", "bridge-missing", "file-missing", "file-report-wrong", "host-refuses",
}

// LocalStorage is defined on all nodes, and each of them has its own content.
const LocalStorage = "local-zfs"

// HasObstacles reports whether a scenario has such an event, or a guest with a disk on [LocalStorage]. One that runs
// pvestatd counts too, because its nodes are to report all that real ones do.
func (h *Scenario) HasObstacles() bool {
	isObstacle := func(e Event) bool { return slices.Contains(ObstacleVerbs, e.Verb) || e.Verb == "pvestatd" }
	hasLocalDisk := func(f File) bool { return strings.Contains(f.Text, LocalStorage+":") }
	return slices.ContainsFunc(h.Events, isObstacle) || slices.ContainsFunc(h.Files, hasLocalDisk)
}

// FileText returns the initial content of a file, or "".
func (h *Scenario) FileText(name string) string {
	for _, f := range h.Files {
		if f.Name == name {
			return f.Text
		}
	}
	return ""
}
