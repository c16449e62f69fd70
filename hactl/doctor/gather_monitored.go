package doctor

import (
	"context"

	"pveha/cfgparse/policy"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/store"
)

// GatherMonitored adds to a snapshot what the checks of [Status] or of [Metrics] need. The caller has read the faults,
// within its own time limit. No further file of a guest is read, and nothing is simulated.
func GatherMonitored(ctx context.Context, s *snapshot.Snapshot, src Sources, command Command) *Facts {
	g := gatherer{src, newFacts(s)}
	g.facts.Policies.Applied = &policy.Applied{}
	g.state(ctx)
	if command == Status {
		g.facts.findSections(store.RulesFile)
	} else {
		g.setUp(ctx)
	}
	return g.facts
}

// SetLosses supplies the simulation for the checks of [Metrics].
func (f *Facts) SetLosses(reports []*whatif.Report) { f.losses = reports }
