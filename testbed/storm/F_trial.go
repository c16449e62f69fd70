package storm

import (
	"strconv"
	"time"

	"pveha/internal/ha"
)

// What may follow a fault at a call.
const (
	thenNothing = "nothing"
	thenLRM     = nameLRM // a node that is cut off restarts its LRM; one that is off boots
	thenCRM     = nameCRM // the master restarts its CRM
)

// The delays of these restarts. The LRM restarts after it has lost its lock, and the CRM after the
// fence delay.
const (
	lrmRestartDelay = 30 * time.Second
	crmRestartDelay = 75 * time.Second
)

// leaveAt makes a node leave at a call, and restarts a daemon afterwards.
func (c *injector) leaveAt(n *node, call int, how, then string) {
	c.trialFaultsOver = false
	followWith := func(delay time.Duration, do func()) {
		c.loop.After(delay, func() {
			c.trialFaultsOver = true
			do()
		})
	}
	c.setCue(n, call, func() {
		c.note(n.name, "leaves at call %s: %s", strconv.Itoa(call), how)
		switch {
		case then == thenCRM:
			followWith(crmRestartDelay, func() { c.master().withDaemon(nameCRM, (*daemon).terminate) })
		case then == thenLRM && how != powerLoss:
			followWith(lrmRestartDelay, func() { n.withDaemon(nameLRM, (*daemon).terminate) })
		case then == thenLRM:
			followWith(time.Second, n.revive)
		default:
			c.trialFaultsOver = true
		}
		n.leave(how) // last, as it may end the calling process
	})
}

// quietTime is how long a cluster must be in its final state before a trial ends. It covers several rounds
// of each daemon.
const quietTime = 30 * time.Second

// endWhenSettled ends the run once the cluster has been in its final state for quietTime. quiet is how long
// it has been in that state.
func (c *injector) endWhenSettled(quiet time.Duration) {
	switch {
	case !c.isInFinalState():
		c.loop.After(time.Second, func() { c.endWhenSettled(0) })
	case quiet < quietTime:
		c.loop.After(time.Second, func() { c.endWhenSettled(quiet + time.Second) })
	default:
		c.note("===", "settled")
		c.audit.checkSettled()
		c.ended = true
	}
}

// isInFinalState reports whether the faults of the cue are over and no daemon has anything left to do: HA is
// armed, the absent nodes have neither a service nor a guest, and every service is in its requested state.
func (c *injector) isInFinalState() bool {
	status, master := c.audit.Status(), c.master()
	if !c.trialFaultsOver || master == nil || !master.emu.Member() || status.Disarm != nil {
		return false
	}
	for _, n := range c.nodes {
		busy := n.mux != nil && n.orders.running() != nil
		if busy || len(n.husks) > 0 || !n.emu.Member() && len(n.guests) > 0 {
			return false
		}
	}
	for _, g := range c.history.Guests {
		if !c.isInRequestedState(g.SID, status.ServiceStatus[g.SID]) {
			return false
		}
	}
	return true
}

func (c *injector) isInRequestedState(sid ha.SID, s *ha.ServiceStatus) bool {
	requested := c.audit.requestedState(c.master(), sid)
	if s == nil {
		return requested == ha.RequestIgnored
	}
	host := c.byName[s.Node]
	if host == nil || !host.emu.Member() {
		return false
	}
	if requested == ha.RequestStarted {
		return s.State == ha.Started && host.guests[sid] != nil
	}
	return s.State == ha.Stopped
}

// placementLead is how long before the end of a calm period a replay moves its guests into place.
const placementLead = 4 * time.Minute

// notePlacement records the commands that put each guest where it runs now, at the end of a calm period. The
// stacks place guests differently, and a replay proves nothing if its next fault hits an empty node.
func (c *injector) notePlacement() {
	at := max(c.loop.Now()-placementLead, 0)
	for _, g := range c.history.Guests {
		if nodes := c.runsOn(g.SID); len(nodes) == 1 {
			c.placements = append(c.placements, Event{at, "command", []string{"relocate", string(g.SID), nodes[0]}})
		}
	}
}
