package gather

import (
	"maps"
	"slices"

	"pveha/cfgparse/policy"
	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/order"
	"pveha/internal/platform"
)

// GuestReader knows the guests themselves, and their policies. No safety rule depends on it.
type GuestReader interface {
	feasible.Advisors
	policy.Source
	SpreadSource
}

// fitAge is for how long [Guests.GuestFit] keeps a result, in seconds. Otherwise the configuration of a guest
// whose move is held back would be read in every round.
const fitAge = 60

// obstacleAge is the same for the result that a guest cannot start on its own node. Its start is repeated as soon as that has changed.
const obstacleAge = 8

// Guests is the part of a [decide.Reader] that reads guests and their policies.
type Guests struct {
	Source   GuestReader
	Progress func() // called between reads, so that the master can refresh its lock; may be nil

	fits       map[feasible.Question]placement.Fit
	unaffected map[feasible.Question]bool // see failedDependencies
	since      ha.Instant                 // when these two caches were cleared
	obstacles  ha.Instant                 // when the results of obstacleAge were dropped
	faults     map[nodeFault]bool         // as of then

	nextSpreadSearch ha.Instant // see spreadSearchPause

	began    ha.Instant       // when this round began
	in       *decide.Inputs   // of this round
	advisor  feasible.Advisor // of this round; nil until it is needed
	policies *policy.Applied  // likewise
}

// Begin begins a round at a time of the monotonic clock.
func (g *Guests) Begin(in *decide.Inputs, now ha.Instant) {
	faults := reportedFaults(in.Nodes.LRMs)
	if g.fits == nil || now.Sub(g.since) >= fitAge || !maps.Equal(faults, g.faults) {
		g.faults = faults
		g.unaffected = nil
		g.fits = map[feasible.Question]placement.Fit{}
		g.since = now
	}
	if now.Sub(g.obstacles) >= obstacleAge {
		g.obstacles = now
		maps.DeleteFunc(g.fits, func(q feasible.Question, fit placement.Fit) bool {
			return q.From == q.To && fit.Flaw == placement.CannotStart
		})
	}
	g.began = now
	g.in = in
	g.advisor = nil
	g.policies = nil
}

// GuestFit implements [decide.Reader].
func (g *Guests) GuestFit(q feasible.Question) placement.Fit {
	return g.cachedFit(q).WithFailures(g.in.Status, q)
}

func (g *Guests) cachedFit(q feasible.Question) placement.Fit {
	if fit, known := g.fits[q]; known {
		return fit
	}
	g.progress()
	fit := Fit(g.advise(), q)
	// A round asks about a guest that it has just moved before the configuration is on the new node.
	isAhead := q.From != g.in.Services[q.SID].Node
	if fit.Flaw != placement.Unasked && cacheable(q) && !isAhead {
		g.fits[q] = fit
	}
	return fit
}

// cacheable reports whether an answer is worth keeping. For a unit or an address no configuration has to be read, and
// the answer changes with the state of an interface.
func cacheable(q feasible.Question) bool { return !q.SID.Guestless() }

// RetryPolicy implements [decide.Reader].
func (g *Guests) RetryPolicy(sid ha.SID) decide.RetryPolicy {
	g.progress()
	return RetryPolicy(g.applied(), sid)
}

// WhyNotStopped implements [decide.Reader].
func (g *Guests) WhyNotStopped(sid ha.SID, node string, since ha.Epoch) string {
	g.progress()
	return g.advise().WhyMayRun(sid, node, since)
}

// StartBlockers implements [decide.Reader].
func (g *Guests) StartBlockers(status *ha.ManagerStatus) []string {
	return decide.Awaited(g.in, status, func(sid ha.SID, node string) []string {
		defer g.progress()
		return g.advise().Inactive(sid, node)
	})
}

// Fit asks an advisor whether a guest can run on a node.
func Fit(advisor feasible.Advisor, q feasible.Question) (fit placement.Fit) {
	if !advisor.Spent() {
		fit = placement.FitOf(advisor.Ask(q))
	}
	if advisor.Spent() {
		return placement.Fit{Flaw: placement.Unasked, Why: platform.Text("{the cluster file system} was too slow to tell")}
	}
	return fit
}

// RetryPolicy returns the retry policy of a service, zero for none.
func RetryPolicy(policies *policy.Applied, sid ha.SID) decide.RetryPolicy {
	if p := policies.Retry[sid]; p != nil {
		return decide.RetryPolicy{ID: p.ID, Pause: p.Pause, MaxPause: p.MaxPause, Tries: p.Tries}
	}
	return decide.RetryPolicy{}
}

// OutagePlan returns the order of all services. It holds without a policy too.
func (g *Guests) OutagePlan(status *ha.ManagerStatus) *decide.Waves {
	guests := make(map[ha.SID]order.Guest, len(status.ServiceStatus))
	plan := &g.applied().Plan
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		planned, _ := plan.Guest(sid)
		guests[sid] = order.Guest{Startup: g.Source.Traits(sid).Startup, After: planned.After, Timeout: planned.Timeout}
		g.progress()
	}
	return decide.NewWaves(guests)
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
