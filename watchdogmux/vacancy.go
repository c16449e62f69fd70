package watchdogmux

import (
	"slices"

	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/succession"
)

// When a client with a role dies, its place becomes vacant. A vacant place is treated like a client that hangs: it
// stays active, and expires when its timeout has passed since its last keep-alive. Neither the death nor the arrival
// of a successor changes that time, so no number of restarts can delay a reset.

// DeadRole returns the role whose vacant place has expired, if that is the [Core.Reason].
func (c *Core) DeadRole() succession.Role { return c.deadRole }

// vacancy returns the index of the vacant place of a role, or -1.
func (c *Core) vacancy(role succession.Role) int {
	return slices.IndexFunc(c.vacant, func(cl client) bool { return cl.role == role })
}

// mayBeSucceeded reports whether the place of a client that has not signed off is kept.
func (c *Core) mayBeSucceeded(cl *client) bool {
	wantsSuccessor := cl.role != "" && !cl.abandons
	return wantsSuccessor && c.phase == watching && c.vacancy(cl.role) < 0
}

// vacate frees the slot of a dead client, and keeps its place.
func (c *Core) vacate(e Event, cl *client) {
	c.logClient(textVacant, cl)
	c.emitFor(CloseClient, e)
	c.vacant = append(c.vacant, *cl)
	*cl = client{}
}

// succeed gives a vacant place to a new connection, and tells it the deadline.
func (c *Core) succeed(e Event, cl *client) {
	i := c.vacancy(e.Claim.Role)
	if i < 0 {
		c.logRefusal(textNoVacancy, e.PID)
		c.emitFor(RefuseClient, e)
		return
	}
	*cl = c.vacant[i]
	c.vacant = slices.Delete(c.vacant, i, i+1)
	cl.pid = e.PID
	cl.halfClosed = false
	c.logClient(textSucceeded, cl)

	answer := succession.FormatSilence(c.now - cl.lastByte)
	if cl.answeredTimeout != 0 {
		timeouts := c.config.Timeouts
		timeouts.Client = cl.answeredTimeout
		answer += timeouts.String() + "\n"
	}
	c.actions = append(c.actions, Action{Kind: Answer, Client: e.Client, Text: answer})
}

// expireVacancies stops feeding the device if a vacant place has expired.
func (c *Core) expireVacancies() {
	for i := range c.vacant {
		if cl := &c.vacant[i]; c.phase == watching && c.silent(cl) {
			c.deadRole = cl.role
			c.blame(expiry.Died, -1)
			c.stopFeeding()
		}
	}
}

// markRole updates the marker of a role after one of its clients has connected or signed off.
func (c *Core) markRole(role succession.Role) {
	if role == "" {
		return
	}
	kind := UnmarkRole
	connected := slices.ContainsFunc(c.clients, func(cl client) bool { return cl.role == role })
	if connected || c.vacancy(role) >= 0 {
		kind = MarkRole
	}
	c.actions = append(c.actions, Action{Kind: kind, Text: string(role)})
}
