package doctor

import (
	"context"

	"pveha/cfgparse/policy"
	"pveha/crm/feasible"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/store"
)

// GatherMonitored adds to a snapshot what the answer and the checks of [Status] or of [Metrics] need. The caller has read the
// faults. The files of all guests are read only for a simulation, which is left out if outOfTime ends that reading.
func GatherMonitored(ctx context.Context, s *snapshot.Snapshot, src Sources, command Command, outOfTime func() bool) *Facts {
	g := gatherer{src, newFacts(s)}
	g.facts.Policies.Applied = &policy.Applied{}
	g.state(ctx)
	if command == Status {
		g.facts.findSections(store.RulesFile)
	} else {
		g.setUp(ctx)
	}
	if src.Losses == nil {
		return g.facts
	}
	isComplete := true
	read := func(name string) ([]byte, error) {
		if outOfTime() {
			isComplete = false
			return nil, store.ErrTimeout
		}
		return snapshot.Files{Source: src.Cluster}.Read(ctx, name)
	}
	g.facts.needs.Files = feasible.SharedFiles(read, g.facts.guestHomes())
	if isComplete {
		g.losses()
	}
	return g.facts
}

// Losses returns the predictions, or why there are none.
func (f *Facts) Losses() ([]*whatif.Report, error) { return f.losses, f.lossesErr }
