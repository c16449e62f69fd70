package fenceagent

import (
	"os"
	"slices"
)

// notAgents are programs of the fencing packages whose names look like those of agents.
var notAgents = []string{"fence_ack_manual", "fence_kdump_send", "fence_virtd"}

func (r *Runner) dirs() []string {
	if r.Dirs == nil {
		return []string{"/usr/local/sbin", "/usr/sbin"}
	}
	return r.Dirs
}

// Installed returns the names of the agents on this node, sorted. It runs none of them, so [Runner.Describe] may still
// refuse one.
func (r *Runner) Installed() (names []string) {
	for _, dir := range r.dirs() {
		entries, _ := os.ReadDir(dir) // a directory that cannot be read has no agents
		for _, entry := range entries {
			name := entry.Name()
			useless := (&Metadata{Name: name}).useless() != nil
			if agentName.MatchString(name) && !useless && !slices.Contains(notAgents, name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
