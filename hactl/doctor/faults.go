package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"pveha/crm/feasible"
	"pveha/hactl/internal/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/node/replication"
	"pveha/internal/platform"
)

// The checks of the links, storages and replication jobs that services need.

// errElsewhere means that only another node knows.
var errElsewhere = platform.NewError("only the node of a {guest} has the state of its jobs")

// Replicas returns the state of this node's replication jobs.
func (m *Machine) Replicas() (ha.Conditions, error) {
	replicas, err := replication.Read(m.Root + replication.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return replicas, fmt.Errorf("%s %w", replication.StateFile, errMissing)
	}
	return replicas, err
}

// faults finds the faults, and notes the nodes whose replication cannot be checked from here.
func (g gatherer) faults(ctx context.Context, read func(name string) ([]byte, error)) {
	f := g.facts
	src := snapshot.FaultSources{Cluster: g.Cluster, Read: read}
	if g.Machine == nil {
		f.ReadFaults(ctx, src)
		return
	}
	var localErr error
	src.Replicas, localErr = g.Machine.Replicas()
	f.ReadFaults(ctx, src)
	unchecked := map[string]bool{}
	for _, job := range f.needs.Jobs {
		if !slices.ContainsFunc(f.Replicas[job.SID], func(r feasible.Replica) bool { return r.Job == job.ID }) {
			unchecked[job.Node] = true
		}
	}
	if unchecked[f.Node] {
		f.local.ask("whether the replication from this node works", localErr)
	}
	delete(unchecked, f.Node)
	if len(unchecked) > 0 {
		f.local.ask("whether the replication from "+whatif.SomeOf(sorted(unchecked))+" works", errElsewhere)
	}
}

// faultsOf returns the check for one kind of fault of a link or a storage.
func faultsOf(kind feasible.FaultKind) func(*exam) {
	return func(x *exam) {
		for _, g := range x.FaultGroups() {
			if g.Kind != kind {
				continue
			}
			for _, sids := range x.byAcceptance(g.SIDs) {
				where := "on"
				if kind == feasible.StandbyNoLink {
					where = "would be unreachable on"
				}
				x.say("%s %s %s: %s", whatif.SomeOf(sids), where, g.Node, g.Text).on(g.Node).about(sids)
			}
		}
	}
}

func failingJobs(x *exam) {
	for _, f := range x.Faults {
		if f.Kind == feasible.Replication {
			x.say("%s", f.Text).on(f.Node).about([]ha.SID{f.SID}).
				do("On " + f.Node + ", see 'pvesr status', remove the cause, and run 'pvesr schedule-now " + f.Name + "'")
		}
	}
}
