package faults

import (
	"math/rand/v2"
	"slices"
	"time"

	"pveha/testbed/storm/scenario"
)

// addTasks adds two coincidences to a finished scenario that random timing would rarely produce:
// backup jobs that are in their hook script when a link fails, and migrations whose source loses
// pmxcfs at the switch-over.
func (p *planner) addTasks() {
	p.Rand = rand.New(rand.NewPCG(p.h.Seed, 64))
	backupOneIn := 12
	if p.Isolation {
		backupOneIn = 2
	}
	for _, e := range slices.Clone(p.h.Events) {
		switch {
		case e.Verb == "cut" && len(e.Args) > 0 && p.one(backupOneIn):
			for _, node := range p.h.NodeNames() {
				p.eventAt(e.At-p.between(0, 10*time.Second), "backup", node, scenario.FormatSeconds(p.between(0, 150*time.Second)))
			}
		case e.Verb == "command" && e.Args[0] == "migrate" && p.one(4):
			p.eventAt(e.At, "fs-stop-at-switchover", e.Args[1], scenario.FormatSeconds(p.between(2*time.Second, 20*time.Second)))
		}
	}
}
