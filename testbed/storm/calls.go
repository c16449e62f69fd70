package storm

import (
	"maps"
	"strings"

	"pveha/internal/ha"
)

// calls are the calls for an administrator in a history.
type calls struct {
	open   map[*node]*Call
	answer func(*node) // see [audit.answerCalls]
}

// openCalls notes a call for each node that a notification wants confirmed.
func (a *audit) openCalls(from *node, text string) {
	if a.calls.open == nil {
		a.calls.open = map[*node]*Call{}
	}
	for _, n := range a.c.nodes {
		if a.calls.open[n] != nil || !strings.Contains(text, "'"+ha.ConfirmCommand(n.name)+"'") {
			continue
		}
		newer := a.ownStatus(n).Timestamp > a.ownStatus(from).Timestamp
		call := &Call{At: a.c.loop.Now(), Node: n.name, Cause: a.causeOfCall(n, text), Needed: newer || len(n.guests) > 0}
		a.calls.open[n] = call
		a.meter.countCall(call)
		if a.calls.answer != nil {
			a.calls.answer(n)
		}
	}
}

func (a *audit) causeOfCall(absent *node, text string) string {
	switch {
	case a.c.history.corosync().TwoNode:
		return "two_node"
	case strings.Contains(text, "newer files"):
		return "possibly newer files"
	case strings.Contains(text, "has reported"):
		return "guest report"
	}
	for _, g := range a.c.history.Guests {
		why := a.vouchers.unguarded[g.SID]
		if why != "" && a.serviceOn(g.SID, absent) != nil {
			return "unguarded: " + why
		}
	}
	return "other"
}

// closeCalls ends the calls about nodes that have joined others again.
func (a *audit) closeCalls() {
	maps.DeleteFunc(a.calls.open, func(n *node, _ *Call) bool { return n.emu.Member() && len(n.emu.Online()) > 1 })
}

// answerCalls has answer called for each new call, with the node that it is about.
func (a *audit) answerCalls(answer func(*node)) { a.calls.answer = answer }

// closeCall ends the call about a node, because the administrator confirms that it is off.
func (a *audit) closeCall(n *node) { delete(a.calls.open, n) }
