package gather

import (
	"maps"
	"slices"

	"pveha/cfgparse/policy"
	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/nodestate"
	"pveha/crm/outage"
	"pveha/crm/prefer"
	"pveha/crm/retry"
	"pveha/internal/ha"
	"pveha/internal/order"
)

// GuestReader knows the guests themselves, and their policies. No safety rule depends on it.
type GuestReader interface {
	feasible.Advisors
	policy.Source
}

// answerAge is for how long an answer to [decide.Fit] is kept, in seconds. A move that is held back would
// otherwise have its guest read in every round.
const answerAge = 60

// Guests answers the questions of a master about guests.
type Guests struct {
	Source   GuestReader
	Progress func() // called after each guest where all are read; nil: nothing

	fits  map[feasible.Question]prefer.Fit
	since ha.Epoch // when fits was made

	advisor  feasible.Advisor // of this round; nil until it is needed
	policies *policy.Applied  // the same
	asked    map[ha.SID]int   // how many questions of this round were about the fit of a guest
}

// Begin begins a round at a time of the monotonic clock, and gives it the answers that are still good.
func (g *Guests) Begin(in *decide.Inputs, now ha.Epoch) {
	if g.fits == nil || now-g.since >= answerAge {
		g.fits, g.since = map[feasible.Question]prefer.Fit{}, now
	}
	maps.DeleteFunc(g.fits, func(_ feasible.Question, fit prefer.Fit) bool { return fit.Flaw == prefer.Unasked })
	in.Fit, g.advisor, g.policies, g.asked = g.fits, nil, nil, nil
}

// Answer answers a question, and reports whether it was one about guests.
func (g *Guests) Answer(in *decide.Inputs, question decide.Question, d *decide.Plan) bool {
	switch q := question.(type) {
	case decide.Fit:
		g.fit(in, feasible.Question(q))
	case decide.Retry:
		decide.Set(&in.Retry, q.SID, RetryPolicy(g.applied(), q.SID))
	case decide.Unrest:
		decide.Set(&in.Unrest, q.SID, g.advise().Unrest(q.SID, q.Node, q.Since))
	case decide.Outage:
		in.Outage = g.outagePlan(d.Status)
	case decide.Awaits:
		in.Awaits = new(decide.Awaited(in, d.Status, func(sid ha.SID, node string) []string {
			defer g.progress()
			return g.advise().Inactive(sid, node)
		}))
	default:
		return false
	}
	return true
}

// singleQuestions is how many questions about the fit of a guest are answered one by one. Each costs a call
// of [decide.Round], so the next is answered for all nodes.
const singleQuestions = 3

func (g *Guests) fit(in *decide.Inputs, q feasible.Question) {
	nodes := []string{q.To}
	if decide.Set(&g.asked, q.SID, g.asked[q.SID]+1); g.asked[q.SID] > singleQuestions {
		nodes = append(nodes, nodestate.States(in.Status.NodeStatus).OnlineNodes()...)
	}
	for _, q.To = range nodes {
		if _, known := g.fits[q]; !known {
			g.fits[q] = Fit(g.advise(), q)
		}
	}
}

// Fit asks an advisor whether a guest can run on a node.
func Fit(advisor feasible.Advisor, q feasible.Question) (fit prefer.Fit) {
	if !advisor.Spent() {
		fit = prefer.FitOf(advisor.Ask(q))
	}
	if advisor.Spent() {
		return prefer.Fit{Flaw: prefer.Unasked, Why: "the cluster file system was too slow to tell"}
	}
	return fit
}

// RetryPolicy returns the retry policy of a service, zero for none.
func RetryPolicy(policies *policy.Applied, sid ha.SID) retry.Policy {
	if p := policies.Retry[sid]; p != nil {
		return retry.Policy{ID: p.ID, Pause: p.Pause, MaxPause: p.MaxPause, Tries: p.Tries}
	}
	return retry.Policy{}
}

// outagePlan returns the order of all services. It holds without a policy too.
func (g *Guests) outagePlan(status *ha.ManagerStatus) *outage.Plan {
	guests := make(map[ha.SID]order.Guest, len(status.ServiceStatus))
	plan := &g.applied().Plan
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		planned, _ := plan.Guest(sid)
		guests[sid] = order.Guest{Startup: g.Source.Traits(sid).Startup, After: planned.After, Timeout: planned.Timeout}
		g.progress()
	}
	return outage.NewPlan(guests)
}

func (g *Guests) advise() feasible.Advisor {
	if g.advisor == nil {
		g.advisor = g.Source.Advisor()
	}
	return g.advisor
}

func (g *Guests) applied() *policy.Applied {
	if g.policies == nil {
		g.policies = g.Source.Policies()
	}
	return g.policies
}

func (g *Guests) progress() {
	if g.Progress != nil {
		g.Progress()
	}
}
