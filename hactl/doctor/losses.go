package doctor

import (
	"fmt"
	"slices"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// The checks of what the loss of each node would bring.

// loss reports, for the loss of each node, the problems that it would bring. All services are in
// one finding, with the reason of the first.
func (x *exam) loss(counts func(whatif.Problem) bool) {
	for _, r := range x.losses {
		lost := r.Failed[0]
		var sids []ha.SID
		why := map[ha.SID]string{}
		for _, p := range r.Problems {
			switch {
			case !counts(p):
			case p.SID == "":
				x.say("if %s fails: %s", lost, p.Text).on(lost)
			case why[p.SID] == "":
				sids, why[p.SID] = append(sids, p.SID), p.Text
			}
		}
		for _, part := range x.byAcceptance(sids) {
			text := why[part[0]]
			if slices.ContainsFunc(part, func(sid ha.SID) bool { return why[sid] != text }) {
				text = fmt.Sprintf("for example, %s: %s", part[0], text)
			}
			x.say("if %s fails: %s: %s", lost, whatif.SomeOf(part), text).on(lost).about(part)
		}
	}
}

// lossWith returns the check for a kind of problem.
func lossWith(kind whatif.Kind) func(*exam) {
	return func(x *exam) { x.loss(func(p whatif.Problem) bool { return p.Kind == kind }) }
}

// toldElsewhere are the fatal kinds that have a check of their own.
var toldElsewhere = []whatif.Kind{whatif.NoQuorum, whatif.NoMaster, whatif.Disarmed, whatif.CannotStart, whatif.Memory}

func notSurvived(x *exam) {
	x.loss(func(p whatif.Problem) bool {
		if split, _ := x.fencing.Corosync.Split(); p.Kind == whatif.NoProof && (split != "" || x.Manager.Proofs != nil && !x.Manager.Guarded(p.SID)) {
			return false // see twoQuorums and unguarded
		}
		return p.Kind.Fatal() && !slices.Contains(toldElsewhere, p.Kind)
	})
}
