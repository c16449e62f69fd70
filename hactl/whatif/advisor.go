package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Advisor implements [feasible.Advisors].
func (w *world) Advisor() feasible.Advisor { return advisor{w} }

// advisor answers the feasibility questions of the simulated master from the real cluster's data.
type advisor struct{ *world }

func (a advisor) Ask(q feasible.Question) feasible.Answer {
	if a.terms.avoids(q) { // the drain then names the target, under any master
		return a.answer(q)
	}
	if a.needs == nil || a.staysPlain() {
		return feasible.Answer{Verdict: feasible.Yes}
	}
	a.needs.Load(q.SID, cmp.Or(a.homes[q.SID].Node, q.From)) // read the guest's configuration on its real node, not the simulated one
	return a.answer(q)
}

// WhyMayRun returns why a service must stay in the error state. During a simulation it always returns
// a reason, because another start attempt would fail as well.
func (a advisor) WhyMayRun(sid ha.SID, node string, since ha.Epoch) string {
	if a.staysPlain() {
		return "the master is one of the Perl stack"
	}
	if a.running || a.needs == nil {
		return platform.Text("nothing is known of its {guest}")
	}
	return a.needs.WhyMayRun(sid, node, since)
}

// Inactive reports no inactive storage, so that a simulation never waits for one.
func (advisor) Inactive(ha.SID, string) []string { return nil }

// Dependencies reports none, because a prediction does not include the moves of the option move-after.
func (advisor) Dependencies(feasible.Question) []feasible.Dependency { return nil }

// FreeMemory knows nothing for a Perl master, which does not look at it.
func (a advisor) FreeMemory(node string) (bytes int64, known bool) {
	if a.needs == nil || a.staysPlain() {
		return 0, false
	}
	bytes, known = a.needs.FreeMemory(node)
	for sid, now := range a.runs {
		guest := a.load.Guests[sid]
		hasLeft := guest.Node == node && guest.Running && now != node
		if hasLeft && a.needs.InNodeReport(sid, node) {
			bytes += a.MemoryNeed(sid, node)
		}
	}
	return bytes, known
}

func (a advisor) MemoryNeed(sid ha.SID, home string) int64 {
	if a.needs == nil {
		return 0
	}
	return a.needs.MemoryNeed(sid, a.realNode(sid, home))
}

// InNodeReport is false for a guest that the simulation has brought to the node, because the reports stay those of the
// snapshot.
func (a advisor) InNodeReport(sid ha.SID, node string) bool {
	return a.needs != nil && a.realNode(sid, node) == node && a.needs.InNodeReport(sid, node)
}

// realNode returns the node that has a guest in the real cluster.
func (w *world) realNode(sid ha.SID, otherwise string) string {
	return cmp.Or(w.homes[sid].Node, w.load.Guests[sid].Node, otherwise)
}

// SpreadGroups implements [gather.SpreadSource]. A Perl master spreads nothing.
func (w *world) SpreadGroups() map[string][]ha.SID {
	if w.staysPlain() {
		return nil
	}
	return w.spreadGroups()
}

func (advisor) Spent() bool { return false }

// noteHeld reports the services that cannot follow a change of the rules, except those that were
// already held back for the same reason.
func (w *world) noteHeld(r *Report, before map[ha.SID]placement.SkippedNode) {
	held := w.explainer().Held()
	for _, sid := range slices.Sorted(maps.Keys(held)) {
		switch p := held[sid]; {
		case p == before[sid]:
		case p.Flaw == placement.CannotStart:
			r.note(CannotMove, sid, p.Node, fmt.Sprintf("cannot move to %s: %s", p.Node, p.Why))
		default:
			r.note(Held, sid, p.Node, fmt.Sprintf("is not moved to %s: %s", p.Node, p.Why))
		}
	}
}
