package storm

import (
	"fmt"
	"strings"
	"time"
)

// An administrator who cannot act yet waits. In a generated scenario, an action would otherwise be lost with one
// stack and not with the other, for example because a reboot takes longer, and the two runs could not be compared.

// whenUp precedes an event that waits until a node is up: "when-up node2 reboot node2". With "any" in place of the
// node, it waits for any node.
const whenUp = "when-up"

// deferredEvent returns the action of an event with the verb [whenUp].
func (c *injector) deferredEvent(e Event) (func(), error) {
	if len(e.Args) < 2 {
		return nil, fmt.Errorf("%s: too few arguments (usage: %s NODE|any EVENT)", e, whenUp)
	}
	candidates := c.nodes
	if name := e.Args[0]; name != "any" {
		if c.byName[name] == nil {
			return nil, fmt.Errorf("%s: no node is called %q", e, name)
		}
		candidates = []*node{c.byName[name]}
	}
	do, err := c.event(Event{Verb: e.Args[1], Args: e.Args[2:]})
	if err != nil {
		return nil, err
	}
	try := func() (over bool) {
		allDead := true
		for _, n := range candidates {
			if n.isUp() {
				c.note("===", "%s", strings.Join(e.Args[1:], " "))
				do()
				return true
			}
			allDead = allDead && n.dead
		}
		return allDead
	}
	return func() { c.retry(try) }, nil
}

// retry calls try now, and then every second until it returns true.
func (c *injector) retry(try func() (over bool)) {
	if !try() {
		c.later(time.Second, func() { c.retry(try) })
	}
}

// later schedules the remainder of an event. "end-when-running" waits for it.
func (c *injector) later(d time.Duration, do func()) {
	c.unfinishedEvents++
	c.loop.After(d, func() {
		c.unfinishedEvents--
		do()
	})
}

// endWhenRunning ends the run once the cluster has been undisturbed for the given time.
func (c *injector) endWhenRunning(wanted, soFar time.Duration) {
	if !c.isUndisturbed() {
		soFar = 0
	}
	if soFar >= wanted {
		c.ended = true
		return
	}
	c.loop.After(time.Second, func() { c.endWhenRunning(wanted, soFar+time.Second) })
}

// isUndisturbed reports whether all events are over, all guests run, and each node is either up or stays off.
func (c *injector) isUndisturbed() bool {
	for _, n := range c.nodes {
		staysOff := n.dead && !n.power
		if !staysOff && !n.isUp() {
			return false
		}
	}
	for _, g := range c.history.Guests {
		if c.runsOn(g.SID) == nil {
			return false
		}
	}
	return c.unfinishedEvents == 0
}
