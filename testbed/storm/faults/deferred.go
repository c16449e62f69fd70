package faults

import (
	"fmt"
	"strings"
	"time"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// An administrator who cannot act yet waits. In a generated scenario, an action would otherwise be lost with one
// stack and not with the other, for example because a reboot takes longer, and the two runs could not be compared.

// whenUp precedes an event that waits until a node is up: "when-up node2 reboot node2". With "any" in place of the
// node, it waits for any node.
const whenUp = "when-up"

// deferredEvent returns the action of an event with the verb [whenUp].
func (in *Injector) deferredEvent(e scenario.Event) (func(), error) {
	if len(e.Args) < 2 {
		return nil, fmt.Errorf("%s: too few arguments (usage: %s NODE|any EVENT)", e, whenUp)
	}
	candidates := in.Nodes
	if name := e.Args[0]; name != "any" {
		if in.ByName[name] == nil {
			return nil, fmt.Errorf("%s: no node is called %q", e, name)
		}
		candidates = []*cluster.Node{in.ByName[name]}
	}
	do, err := in.event(scenario.Event{Verb: e.Args[1], Args: e.Args[2:]})
	if err != nil {
		return nil, err
	}
	try := func() (over bool) {
		allDead := true
		for _, n := range candidates {
			if n.IsUp() {
				in.Logf("===", "%s", strings.Join(e.Args[1:], " "))
				do()
				return true
			}
			allDead = allDead && n.StaysOff
		}
		return allDead
	}
	return func() { in.retry(try) }, nil
}

// retry calls try now, and then every second until it returns true.
func (in *Injector) retry(try func() (over bool)) {
	if !try() {
		in.later(time.Second, func() { in.retry(try) })
	}
}

// later schedules the remainder of an event. "end-when-running" waits for it.
func (in *Injector) later(d time.Duration, do func()) {
	in.unfinishedEvents++
	in.Loop.After(d, func() {
		in.unfinishedEvents--
		do()
	})
}

// endWhenRunning ends the run once the cluster has been undisturbed for the given time.
func (in *Injector) endWhenRunning(wanted, soFar time.Duration) {
	if !in.isUndisturbed() {
		soFar = 0
	}
	if soFar >= wanted {
		in.Ended = true
		return
	}
	in.Loop.After(time.Second, func() { in.endWhenRunning(wanted, soFar+time.Second) })
}

// isUndisturbed reports whether all events are over, all guests run, and each node is either up or stays off.
func (in *Injector) isUndisturbed() bool {
	for _, n := range in.Nodes {
		staysOff := n.StaysOff && !n.Power
		if !staysOff && !n.IsUp() {
			return false
		}
	}
	for _, g := range in.Scenario.Guests {
		if in.RunsOn(g.SID) == nil {
			return false
		}
	}
	return in.unfinishedEvents == 0
}
