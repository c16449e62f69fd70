package invariants

import (
	"maps"
	"strings"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/measure"
)

// calls are the calls for an administrator in a scenario.
type calls struct {
	open   map[*cluster.Node]*measure.Call
	answer func(*cluster.Node) // see [Audit.AnswerCalls]
}

// openCalls notes a call for each node that a notification wants confirmed.
func (a *Audit) openCalls(from *cluster.Node, text string) {
	if a.calls.open == nil {
		a.calls.open = map[*cluster.Node]*measure.Call{}
	}
	for _, n := range a.c.Nodes {
		if a.calls.open[n] != nil || !strings.Contains(text, "'"+ha.ConfirmCommand(n.Name)+"'") {
			continue
		}
		newer := a.ownStatus(n).Timestamp > a.ownStatus(from).Timestamp
		call := &measure.Call{At: a.c.Loop.Now(), Node: n.Name, Cause: a.causeOfCall(n, text), Needed: newer || len(n.Guests) > 0}
		a.calls.open[n] = call
		a.Meter.CountCall(call)
		if a.calls.answer != nil {
			a.calls.answer(n)
		}
	}
}

func (a *Audit) causeOfCall(absent *cluster.Node, text string) string {
	switch {
	case a.c.Scenario.CorosyncSettings().TwoNode:
		return "two_node"
	case strings.Contains(text, "newer files"):
		return "possibly newer files"
	case strings.Contains(text, "has reported"):
		return "guest report"
	}
	for _, g := range a.c.Scenario.Guests {
		why := a.acks.unprotected[g.SID]
		if why != "" && a.serviceOn(g.SID, absent) != nil {
			return "unprotected: " + why
		}
	}
	return "other"
}

// closeCalls ends the calls about nodes that have joined others again.
func (a *Audit) closeCalls() {
	maps.DeleteFunc(a.calls.open, func(n *cluster.Node, _ *measure.Call) bool { return n.Emu.Member() && len(n.Emu.Online()) > 1 })
}

// AnswerCalls has answer called for each new call, with the node that it is about.
func (a *Audit) AnswerCalls(answer func(*cluster.Node)) { a.calls.answer = answer }

// CloseCall ends the call about a node, because the administrator confirms that it is off.
func (a *Audit) CloseCall(n *cluster.Node) { delete(a.calls.open, n) }
