package doctor

import (
	"cmp"
	"iter"
	"slices"

	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Survival says whether all HA guests would run after the loss of a node.
type Survival string

// The results.
const (
	Survived        Survival = "survived"
	NotSurvived     Survival = "not-survived"
	SurvivalUnknown Survival = "unknown" // no obstacle is known, but something could not be checked
)

// NodeLoss is the prediction for the loss of one node.
type NodeLoss struct {
	Node      string   `json:"node"`
	Result    Survival `json:"result"`
	Recovered int      `json:"recovered"`         // how many of its guests would run on other nodes
	Seconds   int64    `json:"seconds,omitempty"` // until they are started there, and moves that the loss interrupts continue
	// Kind and Reason describe the first obstacle.
	Kind     whatif.Kind `json:"kind,omitempty"`
	Reason   string      `json:"reason,omitempty"`
	Accepted bool        `json:"accepted,omitempty"`
}

// PlacedGuest is a guest and its node.
type PlacedGuest struct {
	SID  ha.SID `json:"sid"`
	Node string `json:"node"`
}

// Unrecoverable is a guest that would not survive the loss of a node, for a reason of its own.
type Unrecoverable struct {
	SID      ha.SID      `json:"sid"`
	Node     string      `json:"node"` // the lost node
	Kind     whatif.Kind `json:"kind"`
	Reason   string      `json:"reason"`
	Accepted bool        `json:"accepted,omitempty"`
}

// lossReasons has the short forms of the obstacles. They name no node or guest, so that equal losses share a line.
var lossReasons = map[whatif.Kind]string{
	whatif.NoQuorum:          "the quorum would be lost",
	whatif.NoMaster:          "no other node could become master",
	whatif.Memory:            "the other nodes would lack memory",
	whatif.NoStorage:         "a storage would fail too",
	whatif.NeedsConfirmation: "you would have to confirm that it is off",
	whatif.NoFile:            "a {guest} would lack a file",
	whatif.AtRisk:            "a {guest} might not start",
}

// failures yields the predictions for the loss of each node.
func (f *Facts) failures() iter.Seq[*whatif.Report] {
	return func(yield func(*whatif.Report) bool) {
		for _, r := range f.losses {
			if r.Event != whatif.Maintenance && !yield(r) {
				return
			}
		}
	}
}

// addLosses adds what the simulation has found.
func (f *Facts) addLosses(p *Protection) {
	down, unchecked := map[ha.SID]bool{}, map[ha.SID]bool{}
	unrecoverable := map[ha.SID]Unrecoverable{}
	for r := range f.failures() {
		node := r.Failed[0]
		p.Losses = append(p.Losses, f.nodeLoss(r))
		for _, problem := range r.Problems {
			switch sid := problem.SID; {
			case sid == "":
			case problem.Kind == whatif.Down:
				down[sid] = true
			case problem.Kind == whatif.Unsure:
				if !f.isVouchedFor(problem) {
					unchecked[sid] = true
				}
			case problem.Kind == whatif.Outside:
				p.OutsideHA = append(p.OutsideHA, PlacedGuest{sid, node})
			case problem.Kind.Fatal():
				accepted := problem.Bound || f.accepted.Accepts(warningOf(problem, f.Manager), string(sid), node)
				unrecoverable[sid] = cmp.Or(unrecoverable[sid], Unrecoverable{sid, node, problem.Kind, problem.Text, accepted})
			}
		}
	}
	for sid, delay := range f.Alarms.Delays {
		if delay.Down {
			down[sid] = true
		}
	}
	for sid := range f.Services {
		if f.isWanted(sid) && f.LivenessOf(sid) == snapshot.NotRunning {
			down[sid] = true
		}
	}
	for _, sid := range sorted(unrecoverable) {
		p.Unrecoverable = append(p.Unrecoverable, unrecoverable[sid])
		delete(unchecked, sid)
	}
	p.Down = sorted(down)
	p.Unchecked = sorted(unchecked)
	slices.SortFunc(p.OutsideHA, func(a, b PlacedGuest) int { return cmp.Compare(a.SID, b.SID) })
}

func (f *Facts) nodeLoss(r *whatif.Report) NodeLoss {
	loss := NodeLoss{Node: r.Failed[0], Result: Survived, Recovered: f.recovered(r)}
	if loss.Recovered > 0 || r.DelaysOthers {
		loss.Seconds = r.Seconds
	}
	for _, problem := range r.Problems {
		if problem.Kind == whatif.Unsure && !f.isVouchedFor(problem) {
			loss.Result = SurvivalUnknown
		}
		if problem.Kind.Fatal() {
			loss.Kind = cmp.Or(loss.Kind, problem.Kind)
		}
	}
	if !r.Survived() {
		loss.Result = NotSurvived
		loss.Reason = cmp.Or(platform.Text(lossReasons[loss.Kind]), platform.Text("not every {guest} would be recovered"))
		loss.Accepted = LossAccepted(r, f.Manager, f.accepted)
	}
	return loss
}

// recovered counts the guests of a lost node that would run on another.
func (f *Facts) recovered(r *whatif.Report) (guests int) {
	hindered := map[ha.SID]bool{}
	for _, problem := range r.Problems {
		if problem.Kind.Fatal() {
			hindered[problem.SID] = true
		}
	}
	for _, c := range r.Services {
		leaves := c.From == r.Failed[0] && !c.Lost
		if leaves && f.isWanted(c.SID) && !hindered[c.SID] {
			guests++
		}
	}
	return guests
}

func (p *Protection) nodesWith(result Survival) (nodes []string) {
	for _, loss := range p.Losses {
		if loss.Result == result {
			nodes = append(nodes, loss.Node)
		}
	}
	return nodes
}
