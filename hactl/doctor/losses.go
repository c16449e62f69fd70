package doctor

import (
	"fmt"
	"slices"

	"pveha/crm/nodestate"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// The checks of what the loss and the maintenance of each node would bring.

// Predictor is a *[whatif.Model].
type Predictor interface {
	Each() ([]*whatif.Report, error)
	Maintain(node string) (*whatif.Report, error)
}

// Predict returns a report on the loss of each node that is online, and then one on the maintenance of each.
func Predict(p Predictor) ([]*whatif.Report, error) {
	reports, err := p.Each()
	for _, loss := range reports {
		r, err := p.Maintain(loss.Failed[0])
		if err != nil {
			return nil, err
		}
		reports = append(reports, r)
	}
	return reports, err
}

// loss reports, for the loss of each node, the problems that it would bring.
func (x *checkRun) loss(counts func(whatif.Problem) bool) {
	for r := range x.failures() {
		x.reportProblems("if "+r.Failed[0]+" fails,", r, counts)
	}
}

// reportProblems adds one finding for the problems of a prediction. It lists all affected services, with the reason
// of the first.
func (x *checkRun) reportProblems(event string, r *whatif.Report, counts func(whatif.Problem) bool) {
	node := r.Failed[0]
	var sids []ha.SID
	why := map[ha.SID]whatif.Problem{}
	for _, p := range r.Problems {
		switch {
		case !counts(p):
		case p.SID == "":
			x.addFinding("%s %s", event, p.Text).onNodes(node).withRemedy(p.Remedy)
		case why[p.SID].Text == "":
			sids, why[p.SID] = append(sids, p.SID), p
		}
	}
	for _, part := range x.byAcceptance(sids) {
		first := why[part[0]]
		text := first.About(part...)
		if slices.ContainsFunc(part, func(sid ha.SID) bool { return why[sid].Text != first.Text }) {
			text = fmt.Sprintf("%s would be affected. For example, %s", snapshot.SomeOf(part), first.About(part[0]))
		}
		found := x.addFinding("%s %s", event, text).onNodes(node).aboutResources(part)
		if first.Absent != "" {
			found.withAdvice(fmt.Sprintf("Return %s to service, which could take %s", first.Absent, part[0]))
		}
		if first.Unreported {
			found.withAdvice("If this lasts, see 'systemctl status pvestatd pve-ha-lrm' on " + first.Node)
		}
		if first.Storage != "" {
			found.withRemedy(first.Remedy)
		}
	}
}

// notEmptied leaves out the guests that would not survive the loss of their node either, and the nodes whose
// LRM is silent. Both have findings of their own.
func notEmptied(x *checkRun) {
	reported := map[whatif.Problem]bool{}
	for _, r := range x.losses {
		node := r.Failed[0]
		if r.Event != whatif.Maintenance {
			for _, p := range r.Problems {
				if p.Kind == whatif.CannotStart || p.Kind == whatif.AtRisk {
					reported[whatif.Problem{SID: p.SID, Node: node}] = true
				}
			}
		} else if lrm := x.LRMs[node]; lrm != nil && x.StatusAge(node, lrm.Timestamp) <= int64(nodestate.SilentAfter) {
			x.reportProblems("maintenance would not empty "+node+":", r, func(p whatif.Problem) bool {
				return (p.Kind == whatif.CannotMove || p.Kind == whatif.CannotStart) && !reported[whatif.Problem{SID: p.SID, Node: node}]
			})
		}
	}
}

// lossWith returns the check for a kind of problem.
func lossWith(kind whatif.Kind) func(*checkRun) {
	return func(x *checkRun) { x.loss(func(p whatif.Problem) bool { return p.Kind == kind }) }
}

// reportedElsewhere are the fatal kinds that have a check of their own.
var reportedElsewhere = []whatif.Kind{
	whatif.NoQuorum, whatif.HungMember, whatif.NoMaster, whatif.Disarmed, whatif.CannotStart, whatif.NoStorage, whatif.AtRisk, whatif.Memory,
	whatif.NoFile,
}

func notSurvived(x *checkRun) {
	x.loss(func(p whatif.Problem) bool {
		if split, _ := x.fencing.Corosync.Split(); p.Kind == whatif.NeedsConfirmation && (split != "" || x.Manager.TracksProtection() && !x.Manager.IsProtected(p.SID)) {
			return false // see twoQuorums and unprotected
		}
		return p.Kind.Fatal() && !p.Bound && !slices.Contains(reportedElsewhere, p.Kind)
	})
	x.suggestSpread(x.lacksRecoveryNode)
}

func boundGuests(x *checkRun) { x.loss(func(p whatif.Problem) bool { return p.Bound }) }
