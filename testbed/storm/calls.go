package storm

import (
	"maps"
	"strings"
	"time"

	"pveha/internal/ha"
)

// Call is a notification that asks the administrator to confirm that a node is off. Further notifications
// about that node belong to the same call, until the node is back or has been confirmed.
type Call struct {
	At     time.Duration
	Second int // as in [NodeSecond]
	Node   string
	Cause  string
	// Needed means that a guest ran on the node, or that it had a newer manager status than the caller.
	// The caller cannot know either.
	Needed bool
	// Down is the downtime of all guests while the call was open.
	Down time.Duration
}

// calls are the calls for an administrator in a history.
type calls struct {
	open     map[*node]*Call
	answered bool // see the event "on-call"
}

// openCalls notes a call for each node that a notification wants confirmed.
func (c *Cluster) openCalls(from *node, text string) {
	if c.calls.open == nil {
		c.calls.open = map[*node]*Call{}
	}
	for _, n := range c.nodes {
		if c.calls.open[n] != nil || !strings.Contains(text, "'"+ha.ConfirmCommand(n.name)+"'") {
			continue
		}
		newer := n.ownStatus().Timestamp > from.ownStatus().Timestamp
		call := &Call{At: c.loop.Now(), Node: n.name, Cause: c.causeOfCall(n, text), Needed: newer || len(n.guests) > 0}
		c.calls.open[n] = call
		c.meter.countCall(call)
		if c.calls.answered && n.dead {
			n.confirm()
		}
	}
}

func (c *Cluster) causeOfCall(absent *node, text string) string {
	switch {
	case c.history.corosync().TwoNode:
		return "two_node"
	case strings.Contains(text, "newer files"):
		return "possibly newer files"
	case strings.Contains(text, "has reported"):
		return "guest report"
	}
	for _, g := range c.history.Guests {
		why := c.audit.vouchers.unguarded[g.SID]
		if why != "" && c.audit.serviceOn(g.SID, absent) != nil {
			return "unguarded: " + why
		}
	}
	return "other"
}

// closeCalls ends the calls about nodes that have joined others again.
func (c *Cluster) closeCalls() {
	maps.DeleteFunc(c.calls.open, func(n *node, _ *Call) bool { return n.emu.Member() && len(n.emu.Online()) > 1 })
}
