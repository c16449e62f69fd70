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

// advisor answers the master of a world as the cluster would answer the real one.
type advisor struct{ *world }

func (a advisor) Ask(q feasible.Question) feasible.Answer {
	if a.needs == nil || a.staysPlain() {
		return feasible.Answer{Verdict: feasible.Yes}
	}
	a.needs.Load(q.SID, cmp.Or(a.homes[q.SID].Node, q.From)) // it has moved only in the world
	return a.needs.Ask(q)
}

// Unrest lets no service leave the state error in a prediction: its next try would fail as well.
func (a advisor) Unrest(sid ha.SID, node string, since ha.Epoch) string {
	if a.staysPlain() {
		return "the master is one of the Perl stack"
	}
	if a.running || a.needs == nil {
		return platform.Text("nothing is known of its {guest}")
	}
	return a.needs.Unrest(sid, node, since)
}

// Inactive makes no prediction wait for a storage.
func (advisor) Inactive(ha.SID, string) []string { return nil }

func (advisor) Spent() bool { return false }

// noteHeld notes the services that do not follow a change of the rules, but for those that were held before.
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
