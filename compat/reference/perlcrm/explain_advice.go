package perlcrm

import (
	"fmt"

	"pveha/crm/prefer"
	"pveha/crm/retry"
	"pveha/internal/ha"
)

// passedClauses returns a clause for each node that was passed over.
func passedClauses(passed []prefer.Passed) (clauses []string) {
	for _, p := range passed {
		clauses = append(clauses, fmt.Sprintf("'%s' is passed over: %s", p.Node, p.Why))
	}
	return clauses
}

// Held returns the started services that stay where they are only because a node does not suit them.
func (x *Explainer) Held() map[ha.SID]prefer.Passed {
	held := map[ha.SID]prefer.Passed{}
	for _, sid := range x.round.sids() {
		if s := x.round.service(sid); s.State == ha.Started && s.choose(stay) == s.Node && len(s.passed) > 0 {
			held[sid] = s.passed[0]
		}
	}
	return held
}

// explainRetry adds what a retry policy does for the service.
func (x *explainer) explainRetry(e *Explanation) {
	if x.State != ha.Error {
		if x.Retry.Tries > 0 {
			e.Because = append(e.Because, fmt.Sprintf("it has left the state error by itself, in %s: the count ends when it has run for %v",
				tries(x.Retry.Tries), seconds(retry.Steady)))
		}
		return
	}
	c := x.retryCase()
	var why string
	switch c.Obstacle() {
	case retry.NoPolicy:
		return
	case retry.NoRecord:
		why = "nothing on record shows that the error came from failed starts"
	case retry.Exhausted:
		why = "it has had its " + tries(c.Record.Tries)
	case retry.NotWanted:
		why = "it is not wanted started"
	case retry.Disarmed:
		why = "the HA stack is disarmed"
	case retry.Moved:
		why = fmt.Sprintf("its guest was moved to '%s'", x.config.Node)
	case retry.NodeAway:
		why = fmt.Sprintf("'%s' takes no orders now, and the guest may run there", x.Node)
	case retry.Pausing, retry.None:
		if c.Now >= c.Due() {
			why = x.unrest()
		}
	}
	if why != "" {
		e.Because = append(e.Because, fmt.Sprintf("policy '%s' does not try it again: %s", c.Policy.ID, why))
		return
	}
	e.NextTry = max(c.Due(), c.Now)
	when := "with the master's next round"
	if c.Now < c.Due() {
		when = fmt.Sprintf("in %v, if its guest is stopped then", seconds(c.Due()-c.Now))
	}
	try := fmt.Sprintf("try %d", c.Record.Tries+1)
	if c.Policy.Tries > 0 {
		try += fmt.Sprintf(" of %d", c.Policy.Tries)
	}
	e.Because[0] = fmt.Sprintf("its starts have failed, the last on '%s'", x.Node)
	e.Because = append(e.Because, fmt.Sprintf("policy '%s' starts it again %s (%s)", c.Policy.ID, when, try))
}
