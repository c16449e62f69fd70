package gather

import (
	"maps"
	"slices"
	"strings"

	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// maxRoundGap is the longest time between two rounds, in seconds, that counts as continuous observation.
const maxRoundGap = 30

// Impairments finds the services that the option move-after of their health policy wants to have moved.
//
// The delay runs separately for each target, and only while the service's own node has the fault and that target is
// known not to have it. A fault that hits or leaves all nodes therefore moves nothing, even though the nodes do not
// report it at the same moment. The delay is measured with the master's monotonic clock, and a new master starts over.
type Impairments struct {
	began     map[delayKey]ha.Instant
	lastRound ha.Instant
	nextDue   ha.Instant
}

// delayKey identifies a running delay.
type delayKey struct {
	feasible.Question
	// The other fields restart the delay if the fault has ended between two rounds, or if the move would now stop or
	// kill the service.
	cause       ha.EvacuationCause
	unconfirmed bool
	faultSince  ha.Epoch
	storageLost bool
}

// TakeDeadline returns the monotonic time at which the next delay ends, or false if none is running. It returns each
// deadline once, so that a master whose rounds fail does not repeat them without a pause.
func (t *Impairments) TakeDeadline() (due ha.Instant, running bool) {
	due = t.nextDue
	t.nextDue = 0
	return due, due != 0
}

// Update returns the value for [decide.Inputs.Impaired] in the round that g has begun. It reads nothing unless an LRM
// reports a fault.
func (t *Impairments) Update(g *Guests, now ha.Instant) (impaired map[ha.SID]decide.Impairment) {
	previous := t.began
	if now.Sub(t.lastRound) > maxRoundGap {
		previous = nil
	}
	*t = Impairments{lastRound: now}
	var withoutPolicy []ha.SID
	var lostStorage map[string]bool // the nodes that a service is to leave for that reason
	for _, sid := range g.onFaultyNodes() {
		delay := g.applied().MoveDelay(sid)
		if delay == 0 {
			withoutPolicy = append(withoutPolicy, sid)
			continue
		}
		home := g.in.Status.ServiceStatus[sid].Node
		failed := g.failedDependencies(sid, home)
		if len(failed) == 0 {
			continue
		}
		impairment := describe(failed)
		if impairment.Cause == ha.LostStorage {
			lazymap.Set(&lostStorage, home, true)
		}
		if impairment.StorageLost {
			delay = max(delay, feasible.StorageReportAge) // a report from before the fault must not decide
		}
		for _, node := range slices.Sorted(maps.Keys(g.in.Nodes.LRMs)) {
			q := feasible.Question{SID: sid, From: home, To: node}
			if node == home || !feasible.Restores(failed, g.dependencies(q)) {
				continue
			}
			key := delayKey{Question: q, faultSince: impairment.Since, cause: impairment.Cause, storageLost: impairment.StorageLost, unconfirmed: impairment.Unconfirmed}
			if t.advance(previous, key, delay) {
				impairment.Targets = append(impairment.Targets, node)
			}
		}
		lazymap.Set(&impaired, sid, impairment)
	}
	g.addUntested(impaired, withoutPolicy, lostStorage)
	return impaired
}

// addUntested adds the guests without move-after that are on a failed storage, and of whose disks nothing is known. They
// get no targets. Their entries only keep their groups from beginning a move that they may be unable to follow.
func (g *Guests) addUntested(impaired map[ha.SID]decide.Impairment, withoutPolicy []ha.SID, onNodes map[string]bool) {
	for _, sid := range withoutPolicy {
		home := g.in.Status.ServiceStatus[sid].Node
		if sid.Guestless() || !onNodes[home] {
			continue
		}
		failed := g.failedDependencies(sid, home)
		untested := slices.DeleteFunc(failed, func(d feasible.Dependency) bool { return !d.Unconfirmed })
		if len(untested) > 0 {
			impaired[sid] = describe(untested)
		}
	}
}

// advance starts or continues a delay, and reports whether it is over.
func (t *Impairments) advance(previous map[delayKey]ha.Instant, key delayKey, delay ha.Seconds) (over bool) {
	began, running := previous[key]
	if !running {
		began = t.lastRound
	}
	lazymap.Set(&t.began, key, began)
	due := began.Add(delay) + 1 // the clock has whole seconds, and the first one may have been almost over
	if due > t.lastRound && (t.nextDue == 0 || due < t.nextDue) {
		t.nextDue = due
	}
	return due <= t.lastRound
}

// describe summarizes the failed dependencies of a service. A storage fault that the service's own disks do not confirm
// is described only if there is no other.
func describe(failed []feasible.Dependency) (impairment decide.Impairment) {
	impairment.StorageLost = slices.ContainsFunc(failed, func(d feasible.Dependency) bool { return d.Subject == feasible.Storage })
	causes := slices.DeleteFunc(slices.Clone(failed), func(d feasible.Dependency) bool { return d.Unconfirmed })
	if len(causes) == 0 {
		causes = failed
		impairment.Unconfirmed = true
	}
	var faults []string
	impairment.Cause, impairment.Since = ha.LostLink, causes[0].Since
	for _, d := range causes {
		faults = append(faults, d.Fault)
		impairment.Since = min(impairment.Since, d.Since)
		if d.Subject == feasible.Storage {
			impairment.Cause = ha.LostStorage
		}
	}
	impairment.Fault = strings.Join(faults, ", and ")
	return impairment
}

// nodeFault is a link, a storage or a file that an LRM reports as failed.
type nodeFault struct{ node, link, storage, file string }

func reportedFaults(lrms map[string]*ha.LRMStatus) (faults map[nodeFault]bool) {
	for node, lrm := range lrms {
		for name, link := range lrm.Conditions.Links {
			if link.Fault != "" {
				lazymap.Set(&faults, nodeFault{node: node, link: name}, true)
			}
		}
		for id, file := range lrm.Conditions.Files {
			if file.Fault != "" {
				lazymap.Set(&faults, nodeFault{node: node, file: id}, true)
			}
		}
		for name, storage := range lrm.Conditions.Storages {
			if storage.Fault != "" {
				lazymap.Set(&faults, nodeFault{node: node, storage: name}, true)
			}
		}
	}
	return faults
}

// onFaultyNodes returns the started services on the online nodes that report any fault, sorted.
func (g *Guests) onFaultyNodes() (sids []ha.SID) {
	if len(g.faults) == 0 {
		return nil
	}
	faulty := map[string]bool{}
	for fault := range g.faults {
		if fault.file == "" { // only a start needs a file
			faulty[fault.node] = g.in.Nodes.Members[fault.node].Online
		}
	}
	if len(faulty) == 0 {
		return nil
	}
	for sid, s := range g.in.Status.ServiceStatus {
		if s.State == ha.Started && faulty[s.Node] {
			sids = append(sids, sid)
		}
	}
	slices.Sort(sids)
	return sids
}

// failedDependencies returns what a service lacks according to the LRM of its node. It remembers the services that
// lack nothing, or else an unused bridge without a cable would make every round read their configurations.
func (g *Guests) failedDependencies(sid ha.SID, home string) []feasible.Dependency {
	q := feasible.Question{SID: sid, From: home, To: home}
	if g.unaffected[q] {
		return nil
	}
	failed := slices.DeleteFunc(g.dependencies(q), func(d feasible.Dependency) bool { return d.State != feasible.Failed })
	if len(failed) == 0 && cacheable(q) && !g.advise().Spent() {
		lazymap.Set(&g.unaffected, q, true)
	}
	return failed
}

func (g *Guests) dependencies(q feasible.Question) []feasible.Dependency {
	g.progress()
	return g.advise().Dependencies(q)
}
