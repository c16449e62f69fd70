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
	if a.needs == nil || a.staysPlain() {
		return feasible.Answer{Verdict: feasible.Yes}
	}
	a.needs.Load(q.SID, cmp.Or(a.homes[q.SID].Node, q.From)) // read the guest's configuration on its real node, not the simulated one
	return a.needs.Ask(q)
}

// Unrest returns why a service must stay in the error state. During a simulation it always returns
// a reason, because another start attempt would fail as well.
func (a advisor) Unrest(sid ha.SID, node string, since ha.Epoch) string {
	if a.staysPlain() {
		return "the master is one of the Perl stack"
	}
	if a.running || a.needs == nil {
		return platform.Text("nothing is known of its {guest}")
	}
	return a.needs.Unrest(sid, node, since)
}

// Inactive reports no inactive storage, so that a simulation never waits for one.
func (advisor) Inactive(ha.SID, string) []string { return nil }

// Dependencies reports none, because a prediction does not include the moves of the option move-after.
func (advisor) Dependencies(feasible.Question) []feasible.Dependency { return nil }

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
