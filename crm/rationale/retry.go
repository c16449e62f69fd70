package rationale

import (
	"fmt"
	"time"

	"pveha/crm/decide"
	"pveha/crm/gather"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// passedClauses returns a clause for each node that was passed over.
func passedClauses(passed []placement.SkippedNode) (clauses []string) {
	for _, p := range passed {
		clauses = append(clauses, fmt.Sprintf("'%s' is passed over: %s", p.Node, p.Why))
	}
	return clauses
}

// Held returns the started services that would move to a preferred node if their guest could run
// there, each with the first such node.
func (x *Explainer) Held() map[ha.SID]placement.SkippedNode {
	held := map[ha.SID]placement.SkippedNode{}
	for sid, s := range x.Status.ServiceStatus {
		if s.State != ha.Started {
			continue
		}
		if c := x.Choose(sid, placement.Stay); c.Node == s.Node && len(c.Passed) > 0 {
			held[sid] = c.Passed[0]
		}
	}
	return held
}

func seconds(n ha.Seconds) time.Duration { return time.Duration(n) * time.Second }

// explainRetry adds what a retry policy does for the service.
func (x *service) explainRetry(e *Explanation) {
	if x.State != ha.Error {
		if x.Retry.Tries > 0 {
			e.Because = append(e.Because, fmt.Sprintf("it has left the state error by itself, in %s: the count ends when it has run for %v",
				decide.FormatTries(x.Retry.Tries), seconds(decide.RetryResetAfter)))
		}
		return
	}
	c := x.in.RetryCase(x.Status, x.ServiceStatus, x.config, gather.RetryPolicy(x.cluster.Policies(), x.sid))
	var why string
	switch c.Obstacle() {
	case decide.RetryNoPolicy:
		return
	case decide.RetryNoRecord:
		why = "nothing on record shows that the error came from failed starts"
	case decide.RetryExhausted:
		why = "it has had its " + decide.FormatTries(c.Record.Tries)
	case decide.RetryNotWanted:
		why = "it is not requested to be started"
	case decide.RetryDisarmed:
		why = "the HA stack is disarmed"
	case decide.RetryMoved:
		why = platform.Sprintf("its {guest} was moved to '%s'", x.config.Node)
	case decide.RetryNodeAway:
		why = platform.Sprintf("'%s' has no active LRM now, and the {guest} may run there", x.Node)
	case decide.RetryPausing, decide.RetryAllowed:
		if c.Now >= c.Due() && !x.in.Recoverable(x.Status, x.ServiceStatus) {
			why = x.cluster.Advisor.WhyMayRun(x.sid, x.Node, x.Retry.Failed)
		}
	}
	if why != "" {
		e.Because = append(e.Because, fmt.Sprintf("policy '%s' does not try it again: %s", c.Policy.ID, why))
		return
	}
	e.NextTry = max(c.Due(), c.Now)
	when := "with the master's next round"
	if c.Now < c.Due() {
		when = platform.Sprintf("in %v, if its {guest} is stopped then", seconds(c.Due().Sub(c.Now)))
	}
	try := fmt.Sprintf("try %d", c.Record.Tries+1)
	if c.Policy.Tries > 0 {
		try += fmt.Sprintf(" of %d", c.Policy.Tries)
	}
	e.Because[0] = fmt.Sprintf("its starts have failed, the last on '%s'", x.Node)
	e.Because = append(e.Because, fmt.Sprintf("policy '%s' starts it again %s (%s)", c.Policy.ID, when, try))
}

// explainProtection corrects the explanation of a service that is not protected.
func (x *service) explainProtection(e *Explanation) {
	if !x.Status.TracksProtection() || x.Guarded && !x.Status.AwaitsConfirmation(x.sid) {
		return
	}
	e.Unprotected = true
	confirm := remedy.New("%s, once that node is off", remedy.ConfirmOff(e.Node))
	e.AwaitsConfirmation = x.Status.AwaitsConfirmation(x.sid)
	switch {
	case e.AwaitsConfirmation:
		e.Because = []string{platform.Sprintf("'%s' is lost, and the {guest} may still run there without a watchdog: it waits for proof that the node is off", e.Node)}
		e.Moves, e.Fencing = []string{e.Sentence(confirm), "a fence device that confirms that the node is off"}, nil
	case e.State == ha.Freeze && !x.states.Online(e.Node):
		e.Moves = append(e.Moves, e.Sentence(confirm))
	}
}
