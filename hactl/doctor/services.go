package doctor

import (
	"slices"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

// The checks of the services' states.

func failedServices(x *checkRun) {
	for _, sid := range x.sids {
		if x.Manager.ServiceStatus[sid].State == ha.Error {
			x.addFindingAt(store.ManagerStatusFile, 0, "service '%s' is in error state: see the journal, then disable it", sid).
				mergeableAs(sid, "", " are in error state: see the journal, then disable them")
		}
	}
}

// byNode calls report for each node that has services with a property.
func (f *Facts) byNode(has func(ha.SID, *ha.ServiceStatus) bool, report func(node string, sids []ha.SID)) {
	sids := map[string][]ha.SID{}
	for _, sid := range f.sids {
		if s := f.Manager.ServiceStatus[sid]; has(sid, s) {
			sids[s.Node] = append(sids[s.Node], sid)
		}
	}
	for _, node := range sorted(sids) {
		report(node, sids[node])
	}
}

func awaitingConfirmation(x *checkRun) {
	if !x.Manager.TracksProtection() {
		return
	}
	waiting := slices.Sorted(slices.Values(x.Manager.Proofs.Waiting))
	x.byNode(func(sid ha.SID, _ *ha.ServiceStatus) bool {
		_, waits := slices.BinarySearch(waiting, sid)
		return waits
	}, func(node string, sids []ha.SID) {
		x.addFinding("%s may still run on the lost node %s, and cannot be recovered until it is certain that the node is off", snapshot.SomeOf(sids), node).onNodes(node).aboutResources(sids).
			withRemedy(remedy.New("Switch the node off, then {run} %s", remedy.ConfirmOff(node)))
	})
}

func strandedServices(x *checkRun) {
	x.byNode(func(_ ha.SID, s *ha.ServiceStatus) bool { return s.State == ha.Recovery }, func(node string, sids []ha.SID) {
		x.addFinding("%s was fenced, and no other node has been found for %s", node, snapshot.SomeOf(sids)).onNodes(node).aboutResources(sids).
			withRemedy(remedy.New("%s says why", remedy.ExplainService(string(sids[0]))))
	})
	x.suggestSpread(func(ha.SID) bool { return true })
}

// unprotectedServices finds services without watchdog protection. It skips the state error, and the transient states
// in which that is normal.
func unprotectedServices(x *checkRun) {
	if !x.Manager.TracksProtection() || x.Manager.Disarm != nil {
		return
	}
	x.byNode(func(_ ha.SID, s *ha.ServiceStatus) bool {
		return !s.Guarded && x.online(s.Node) && (s.State == ha.Started || s.State == ha.Freeze)
	}, func(node string, sids []ha.SID) {
		x.addFinding("on %s, %s may run without an active watchdog: if the node fails now, only a fence device or the administrator can start the recovery", node, snapshot.SomeOf(sids)).
			onNodes(node).aboutResources(sids)
	})
}
