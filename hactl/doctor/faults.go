package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
	"pveha/node/replication"
)

// The checks of paused VMs, and of the links, storages and replication jobs that services need.

// Replicas returns the state of this node's replication jobs.
func (m *Machine) Replicas() (ha.Conditions, error) {
	replicas, err := replication.Read(m.Root + replication.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return replicas, fmt.Errorf("%s %w", replication.StateFile, errMissing)
	}
	return replicas, err
}

// faults finds the faults, and whether move-after could help the guests that they affect.
func (g gatherer) faults(ctx context.Context, read func(name string) ([]byte, error)) {
	f := g.facts
	src := snapshot.FaultSources{Cluster: g.Cluster, Read: read, Thorough: true}
	var localErr error
	if g.Machine != nil {
		src.Replicas, localErr = g.Machine.Replicas()
	}
	f.ReadFaults(ctx, src)
	isLocal := func(gap feasible.Gap) bool { return gap.Kind == feasible.UnknownReplication && gap.Node == f.Node }
	if localErr != nil && slices.ContainsFunc(f.Gaps, isLocal) {
		f.Gaps = slices.DeleteFunc(f.Gaps, isLocal)
		f.local.ask(feasible.UnknownReplication.Question("this node"), localErr)
	}
	homes := map[ha.SID]string{}
	for _, fault := range f.Faults {
		if fault.Kind == feasible.NoLink || fault.Kind == feasible.StorageFailed {
			homes[fault.SID] = fault.Node
		}
	}
	f.needs.moveLimits = feasible.MoveLimits(read, homes)
}

// faultsOf returns the check for one kind of fault.
func faultsOf(kind feasible.FaultKind) func(*checkRun) {
	return func(x *checkRun) {
		for _, g := range x.GroupFaults() {
			if g.Kind != kind {
				continue
			}
			found := x.addFinding("%s", describeFault(g)).withPhrase(g.Text, "").onNodes(g.Node).aboutResources(g.SIDs).withRemedy(x.faultAdvice(g))
			for _, f := range g.Faults {
				if all := f.Risks(); all != nil {
					found.choices = append(found.choices, all)
				}
			}
			found.related = x.sameLinkElsewhere(g)
		}
	}
}

func describeFault(g snapshot.GroupedFaults) string {
	sids := snapshot.SomeOf(g.SIDs)
	switch {
	case g.Kind == feasible.Replication: // its text names the guest
		return g.Text
	case g.Kind == feasible.StandbyNoLink:
		return fmt.Sprintf("%s would be unreachable on %s: %s", sids, g.Node, g.Text)
	case g.Kind == feasible.StandbyNoStorage:
		return fmt.Sprintf("%s could not start on %s: %s", sids, g.Node, g.Text)
	case g.Faults[0].Everywhere:
		return fmt.Sprintf("%s on %s: %s, and no other node is known to have one", sids, g.Node, g.Text)
	}
	return fmt.Sprintf("%s on %s: %s", sids, g.Node, g.Text)
}

// sameLinkElsewhere returns the risks for the other nodes of a link that is down everywhere. If that is intended, it
// stays so when the guests move.
func (x *checkRun) sameLinkElsewhere(g snapshot.GroupedFaults) (all []risks.Risk) {
	if !g.Faults[0].Everywhere {
		return nil
	}
	for _, node := range x.nodesWith(func(lrm *ha.LRMStatus) bool { return lrm.Conditions.Links[g.Name].Fault != "" }) {
		all = append(all, risks.Risk{Check: x.check, Subject: risks.OnNode(node, g.Name)})
	}
	return all
}

// faultAdvice returns what to do about a fault, or nothing for the advice of its check.
func (x *checkRun) faultAdvice(g snapshot.GroupedFaults) remedy.Remedy {
	switch f := g.Faults[0]; {
	case f.Detached:
		return remedy.New("Disconnect the device in the settings of the {guest} and connect it again, or migrate the {guest}")
	case f.Everywhere:
		return remedy.New("Check the switch and the cables. If the bridge needs no link, {run} %s", remedy.Accept(x.check))
	case g.Kind == feasible.NoLink:
		return remedy.Plain("Check the cable and the switch port, or move it to another node" + x.moveAfterAdvice(g, feasible.Network))
	case g.Kind == feasible.StorageFailed:
		return remedy.Plain("Restore the connection to the storage. If it hangs and is not moved, only a reset of the node lets it run elsewhere" + x.moveAfterAdvice(g, feasible.Storage))
	case g.Kind == feasible.Replication:
		return remedy.Plain("On " + g.Node + ", see 'pvesr status', remove the cause, and run 'pvesr schedule-now " + g.Name + "'")
	}
	return remedy.Remedy{}
}

// moveAfterAdvice returns a further sentence that recommends move-after for the services that lack it and that it is
// known to help, or "".
func (x *checkRun) moveAfterAdvice(g snapshot.GroupedFaults, lost feasible.Subject) string {
	applies := func(l feasible.MoveLimit) bool { return l.Lost == lost && (l.Storage == "" || l.Storage == g.Name) }
	helped := slices.DeleteFunc(slices.Clone(g.SIDs), func(sid ha.SID) bool {
		return x.Policies.Health[sid].MoveDelay(sid) > 0 || slices.ContainsFunc(x.needs.moveLimits[sid], applies)
	})
	if len(helped) == 0 {
		return ""
	}
	return ". A health policy with 'move-after' would move " + snapshot.SomeOf(helped) + " automatically"
}

// gapAdvice says how to get what was not checked.
var gapAdvice = map[feasible.GapKind]string{
	feasible.UnknownLinks:       "Unless the bridge is internal, monitor its link by other means",
	feasible.UnknownStorages:    "See 'pvesm status' and 'systemctl status pvestatd' there",
	feasible.UnknownRunState:    "See 'qm list --full' and 'systemctl status pvestatd' there",
	feasible.UnknownReplication: "Run {'ha-manager doctor'} there too",
	feasible.UnknownSchedule:    "See 'pvesr status' there",
}

// unknownFaults adds one note for each kind of fault that could not be checked.
func unknownFaults(x *checkRun) {
	nodes, reasons := map[feasible.GapKind][]string{}, map[feasible.GapKind][]string{}
	for _, gap := range x.Gaps {
		nodes[gap.Kind] = append(nodes[gap.Kind], gap.Node)
		reasons[gap.Kind] = append(reasons[gap.Kind], gap.Why)
	}
	for _, kind := range sorted(nodes) {
		where := distinct(nodes[kind])
		x.addFinding(notKnown+"%s: %s", kind.Question(snapshot.SomeOf(where)), snapshot.SomeOf(distinct(reasons[kind]))).onNodes(where...).
			withAdvice(platform.Text(gapAdvice[kind]))
	}
}

func distinct[T cmp.Ordered](all []T) []T { return slices.Compact(slices.Sorted(slices.Values(all))) }
