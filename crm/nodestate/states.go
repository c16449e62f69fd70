// Package nodestate tracks the states of nodes. A [Tracker] records what the master has seen and when, and
// returns a [View] of the nodes. [States] follows from that:
//
//	unknown      member  -> online
//	             no longer configured -> gone
//	online       asks for maintenance -> maintenance
//	             not a member -> unknown
//	maintenance  member that asks for it no longer -> online
//	             neither member nor asking -> unknown
//	             no longer configured -> unknown
//	gone         member -> online
//	             after ForgetDelay -> forgotten
//
// Package decide changes any state to fence, and then to unknown once the node is fenced. There is
// no other way out of state fence.
//
// The package has no clock and does no I/O. Its times are from a clock that is never set, so a step of
// the wall clock cannot fence a node too early or too late.
package nodestate

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
)

const (
	// FenceDelay is how long a node must have been offline before its services
	// are fenced, in seconds. A short network outage must not get a node
	// fenced.
	FenceDelay = 60
	// ForgetDelay is how long the state of a node is kept after the node has
	// left the cluster, in seconds. The node may come back in that time.
	ForgetDelay = 3600
)

// Member is a node that is configured in the cluster.
type Member struct {
	Online bool // in the quorate partition
}

// IsDeleted reports whether the nodes of the cluster are known, and lack a node. That says nothing about its guests.
func IsDeleted(members map[string]Member, node string) bool {
	_, configured := members[node]
	return len(members) > 0 && !configured
}

// States are the states of the nodes, as the manager status has them.
type States map[string]ha.NodeState

// Of returns the state of a node, or NodeUnknown if it has none.
func (s States) Of(node string) ha.NodeState {
	if state, ok := s[node]; ok {
		return state
	}
	return ha.NodeUnknown
}

// Online reports whether services may be started on the node.
func (s States) Online(node string) bool { return s[node] == ha.NodeOnline }

// Operational reports whether the node is online or in maintenance.
func (s States) Operational(node string) bool { return s.Online(node) || s[node] == ha.NodeMaintenance }

// Nodes returns every node that has a state, sorted.
func (s States) Nodes() []string { return slices.Sorted(maps.Keys(s)) }

// OnlineNodes returns the nodes on which services may be started, sorted.
func (s States) OnlineNodes() []string {
	return slices.DeleteFunc(s.Nodes(), func(node string) bool { return !s.Online(node) })
}

// Move sets the state of a node and returns the log entry. Every state change goes through Move.
func (s States) Move(node string, to ha.NodeState) ha.Entry {
	text := fmt.Sprintf("node '%s': state changed from '%s' => '%s'", node, s.Of(node), to)
	s[node] = to
	return ha.Entry{Level: ha.LevelInfo, Node: node, Text: text}
}

// Next returns the node states that follow from a view, and the log entries for the changes. A node
// with an invalid state keeps that state and is named in the error.
func (s States) Next(v *View) (next States, log []ha.Entry, err error) {
	next = States{}
	maps.Copy(next, s)
	away := slices.DeleteFunc(s.Nodes(), func(node string) bool { return v.Members[node].Online })
	for _, node := range append(v.online(), away...) {
		to, valid := v.nextState(node, s.Of(node))
		switch {
		case !valid:
			err = errors.Join(err, fmt.Errorf("detected unknown node state '%s' of node '%s'", to, node))
		case to != s.Of(node):
			log = append(log, next.Move(node, to))
		case to == ha.NodeGone && v.Away[node] >= ForgetDelay:
			delete(next, node)
			log = append(log, ha.Entry{Level: ha.LevelNotice, Node: node, Text: fmt.Sprintf("deleting gone node '%s', not a cluster member anymore.", node)})
		}
	}
	return next, log, err
}

func (v *View) nextState(node string, state ha.NodeState) (next ha.NodeState, valid bool) {
	member, configured := v.Members[node]
	asks := v.Modes[node] == ha.ModeMaintenance
	switch state {
	case ha.NodeOnline, ha.NodeMaintenance:
		switch {
		case asks && member.Online:
			return ha.NodeMaintenance, true
		case asks && configured && state == ha.NodeMaintenance: // it may reboot without being fenced
			return ha.NodeMaintenance, true
		case member.Online:
			return ha.NodeOnline, true
		}
		return ha.NodeUnknown, true // it may still run guests
	case ha.NodeUnknown, ha.NodeGone:
		switch {
		case member.Online:
			return ha.NodeOnline, true
		case !configured:
			return ha.NodeGone, true
		}
		return state, true
	case ha.NodeFence: // even if it is back, it must be fenced first
		return state, true
	}
	return state, false
}

// AnyInFence reports whether a node is in state fence.
func (s States) AnyInFence() bool {
	for _, state := range s {
		if state == ha.NodeFence {
			return true
		}
	}
	return false
}
