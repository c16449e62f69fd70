package perlcrm

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/release"
)

const (
	// fenceDelay is how long a node must have been offline before its services are fenced, in seconds.
	fenceDelay = 60
	// forgetDelay is how long the state of a node is kept after it has left the cluster, in seconds.
	forgetDelay = 3600
)

// nodeStates has the state of every node, and fences nodes.
type nodeStates struct {
	env    Env
	log    logger
	states map[string]ha.NodeState
	// lastOnline is when a node was last seen online or, if it never was, first asked about. So a new master
	// gives every node the full delay again.
	lastOnline map[string]ha.Instant
}

func newNodeStates(env Env, initial map[string]ha.NodeState) *nodeStates {
	n := &nodeStates{env: env, log: loggerOf(env, ""), states: map[string]ha.NodeState{}, lastOnline: map[string]ha.Instant{}}
	maps.Copy(n.states, initial)
	return n
}

func (n *nodeStates) state(node string) ha.NodeState {
	if s, ok := n.states[node]; ok {
		return s
	}
	return ha.NodeUnknown
}

func (n *nodeStates) online(node string) bool { return n.state(node) == ha.NodeOnline }

// all returns every node that has a state, sorted.
func (n *nodeStates) all() []string { return slices.Sorted(maps.Keys(n.states)) }

// allOnline returns the nodes on which services may be started, sorted.
func (n *nodeStates) allOnline() []string {
	return slices.DeleteFunc(n.all(), func(node string) bool { return !n.online(node) })
}

// changed reports whether nodes have joined or left the cluster since the last update.
func (n *nodeStates) changed(members map[string]member) bool {
	return !slices.Equal(n.all(), slices.Sorted(maps.Keys(members)))
}

// lost reports whether a node has been offline for long enough to be fenced.
func (n *nodeStates) lost(node string) bool { return n.offlineFor(node, fenceDelay) }

func (n *nodeStates) offlineFor(node string, delay ha.Seconds) bool {
	if n.online(node) {
		return false
	}
	now := n.env.Monotonic()
	if _, known := n.lastOnline[node]; !known {
		n.lastOnline[node] = now
	}
	return now.Sub(n.lastOnline[node]) >= delay
}

// update follows the members of the cluster and the modes of their LRMs.
func (n *nodeStates) update(members map[string]member, modes map[string]ha.LRMMode) error {
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(members)) {
		if members[node].Online {
			n.lastOnline[node] = n.env.Monotonic()
			errs = append(errs, n.updateMember(node, modes[node] == ha.ModeMaintenance))
		}
	}
	for _, node := range n.all() {
		if m, configured := members[node]; !m.Online {
			errs = append(errs, n.updateAbsent(node, configured, modes[node] == ha.ModeMaintenance))
		}
	}
	return errors.Join(errs...)
}

func (n *nodeStates) updateMember(node string, maintenance bool) error {
	switch state := n.state(node); state {
	case ha.NodeOnline:
		if maintenance {
			n.move(node, ha.NodeMaintenance)
		}
	case ha.NodeMaintenance:
		if !maintenance {
			n.move(node, ha.NodeOnline)
		}
	case ha.NodeUnknown, ha.NodeGone:
		n.move(node, ha.NodeOnline)
	case ha.NodeFence: // even if it is back, it must be fenced first
	default:
		return invalidState(node, state)
	}
	return nil
}

func (n *nodeStates) updateAbsent(node string, configured, maintenance bool) error {
	switch state := n.state(node); state {
	case ha.NodeOnline:
		n.move(node, ha.NodeUnknown)
	case ha.NodeMaintenance:
		if !maintenance {
			n.move(node, ha.NodeUnknown)
		}
	case ha.NodeUnknown:
		if !configured {
			n.move(node, ha.NodeGone)
		}
	case ha.NodeFence:
	case ha.NodeGone:
		if n.offlineFor(node, forgetDelay) {
			delete(n.lastOnline, node)
			delete(n.states, node)
			n.log(ha.LevelNotice, "deleting gone node '%s', not a cluster member anymore.", node)
		}
	default:
		return invalidState(node, state)
	}
	return nil
}

func invalidState(node string, state ha.NodeState) error {
	return fmt.Errorf("detected unknown node state '%s' of node '%s'", state, node)
}

func (n *nodeStates) move(node string, to ha.NodeState) {
	n.log(ha.LevelInfo, "node '%s': state changed from '%s' => '%s'", node, n.state(node), to)
	n.states[node] = to
}

// fence takes the next step to fence a node, and reports whether it is fenced. Its agent lock is the only confirmation.
func (n *nodeStates) fence(node string) bool {
	if n.state(node) != ha.NodeFence {
		n.move(node, ha.NodeFence)
		n.notify(notification{Prefix: "FENCE", Subject: fmt.Sprintf("Try to fence node '%s'", node), FailedNode: node})
	}
	if !n.env.AgentLock(node) {
		return false
	}
	text := fmt.Sprintf("fencing: acknowledged - got agent lock for node '%s'", node)
	n.log(ha.LevelInfo, "%s", text)
	n.move(node, ha.NodeUnknown)
	n.notify(notification{Prefix: "SUCCEED", Subject: text, FailedNode: node, Success: true})
	return true
}

// notify sends a notification with the last written state of the cluster.
func (n *nodeStates) notify(mail notification) {
	status, err := n.env.ReadManagerStatus()
	if err != nil {
		n.log(ha.LevelWarning, "notification about fencing node '%s' lacks the state of the cluster - %v", mail.FailedNode, err)
		status = &ha.ManagerStatus{}
	}
	mail.MasterNode = status.MasterNode
	mail.Timestamp = status.Timestamp
	mail.Nodes = []nodeEntry{}
	mail.Resources = []serviceEntry{}
	for _, node := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		mail.Nodes = append(mail.Nodes, nodeEntry{Node: node, Status: status.NodeStatus[node]})
	}
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		mail.Resources = append(mail.Resources, serviceEntry{SID: sid, State: s.State, Node: s.Node, Running: s.Running})
	}
	n.env.Notify(mail)
}

// releases returns what is known of the packages of all nodes.
func (n *nodeStates) releases() (release.Cluster, error) {
	nodes := release.Cluster{}
	for _, node := range n.all() {
		packages, err := n.env.NodeRelease(node)
		if err != nil {
			return nil, err
		}
		nodes[node] = packages
	}
	return nodes, nil
}
