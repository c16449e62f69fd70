package decide

import (
	"maps"
	"slices"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// Results are the outcomes of executing a plan that call for more decisions.
type Results struct {
	// Lost has the nodes that a fence device has found off before their fence delay was over.
	Lost map[string]bool
	// Off has the outcomes of [fence.GoalPowerOff].
	Off map[string]fence.Outcome
	// Fenced counts the completed fencings by node. A node can be fenced twice in a row, if it is also the target
	// of a migration from another lost node.
	Fenced map[string]int
	// Failed has the services whose configuration could not be changed.
	Failed map[ha.SID]error
}

// AlwaysFenced is a count for [Results.Fenced] with which every fencing of a node completes at once.
const AlwaysFenced = maxPasses

// Add notes the outcome of a fencing request.
func (r *Results) Add(request fence.Request, outcome fence.Outcome) {
	switch {
	case request.Goal == fence.GoalPowerOff && outcome != fence.Pending:
		lazymap.Set(&r.Off, request.Node, outcome)
	case request.Goal == fence.GoalLost && outcome == fence.Confirmed:
		lazymap.Set(&r.Lost, request.Node, true)
	case request.Goal == fence.GoalAgentLock && outcome == fence.Confirmed:
		lazymap.Set(&r.Fenced, request.Node, 1)
	}
}

func (r *Results) empty() bool { return len(r.Lost)+len(r.Off)+len(r.Fenced)+len(r.Failed) == 0 }

// Merged returns the sum of several results.
func Merged(all ...Results) Results {
	sum := Results{Lost: map[string]bool{}, Off: map[string]fence.Outcome{}, Fenced: map[string]int{}, Failed: map[ha.SID]error{}}
	for _, r := range all {
		maps.Copy(sum.Lost, r.Lost)
		maps.Copy(sum.Off, r.Off)
		maps.Copy(sum.Failed, r.Failed)
		for node, count := range r.Fenced {
			sum.Fenced[node] += count
		}
	}
	return sum
}

// progress is what a round hands to its follow-up, beside the status and the memory.
type progress struct {
	open      []ha.SID               // the services that may still change, sorted
	passes    int                    // over the services, see maxPasses
	held      map[ha.SID]bool        // services that count as wanted stopped, see clusterOutage
	stolen    map[ha.SID]string      // the new nodes of configurations
	requested map[fence.Request]bool // so that no request is made twice
	retried   map[ha.SID]bool        // the services whose failed change was tried again
	fencings  map[string]int         // how much of [Results.Fenced] was used
}

func (p progress) clone() progress {
	p.stolen = maps.Clone(p.stolen)
	p.requested = maps.Clone(p.requested)
	p.fencings = maps.Clone(p.fencings)
	p.retried = maps.Clone(p.retried)
	return p
}

// followUp marks the inputs of a round that continues after a plan.
type followUp struct {
	progress progress
	waits    map[ha.SID]ha.Wait
	news     Results           // of that plan alone
	first    *ha.ManagerStatus // see [Inputs.firstStatus]
}

// FollowUp returns the inputs of the round that reacts to the results of a plan. It has the same snapshot.
//
// While other services make progress, as in a failover, a failed change gets a second try at once. Otherwise it
// waits for the next regular round, so that a lasting error is logged only once in a round.
func (in *Inputs) FollowUp(plan *Plan, results Results) *Inputs {
	next := *in
	next.Status = plan.Status
	next.Memory = plan.Memory
	next.Results = Merged(in.Results, results)
	next.followUp = &followUp{progress: plan.progress.clone(), waits: plan.Waits, news: results, first: in.firstStatus()}

	othersChanged := slices.ContainsFunc(plan.Effects, func(effect Effect) bool {
		change, ok := effect.(Change)
		return ok && results.Failed[change.SID] == nil
	})
	for sid := range results.Failed {
		if othersChanged && !plan.progress.retried[sid] {
			lazymap.Set(&next.followUp.progress.retried, sid, true)
			delete(next.Results.Failed, sid)
		}
	}
	return &next
}

// runFollowUp only steps services. The first round has already handled commands and the configuration.
func (r *round) runFollowUp(f *followUp) error {
	r.progress = f.progress.clone()
	r.waits = maps.Clone(f.waits)
	r.preparePlacement()
	r.effects = nil // the first round has logged what is wrong with the rules and the load
	if err := r.settle(f.affects); err != nil {
		return err
	}
	r.reportWaiting()
	return nil
}

// affects reports whether the results may change the next step of a service.
func (f *followUp) affects(s *service) bool {
	_, off := f.news.Off[s.Node]
	if off || f.news.Lost[s.Node] {
		return true
	}
	if len(f.news.Failed) == 0 || s.in.Results.Failed[s.sid] != nil {
		return false
	}
	// Either it gets its second try, or it may take the node that was planned for a service that has failed.
	return f.news.Failed[s.sid] != nil || s.State == ha.Recovery
}

// Trace is everything that a round and its follow-ups depended on. Package replay stores it.
type Trace struct {
	Inputs    *Inputs
	Facts     Facts
	FollowUps []Results
}

// Run decides a round, has its plan executed, and does the same for each follow-up round. It returns the last plan.
//
// The loop ends because each fencing request is made once, each change is tried at most twice, and all rounds
// share one limit of passes. After an error, which is a bug, what was decided until then is still executed.
func Run(in *Inputs, reader Reader, execute func(*Plan) Results) (*Plan, *Trace, error) {
	trace := &Trace{Inputs: in}
	reader = recordingReader{source: reader, facts: &trace.Facts}
	for {
		plan, err := Round(in, reader)
		results := execute(plan)
		if err != nil || results.empty() {
			return plan, trace, err
		}
		trace.FollowUps = append(trace.FollowUps, results)
		in = in.FollowUp(plan, results)
	}
}
