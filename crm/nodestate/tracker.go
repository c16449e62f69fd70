// Package nodestate tracks the state of the cluster's nodes: which are online,
// which have been offline for so long that their services must be recovered
// elsewhere, and the fencing that makes this safe.
//
// A node goes through these states:
//
//	unknown      member  -> online
//	             no longer configured -> gone
//	online       asks for maintenance -> maintenance
//	             not a member -> unknown
//	maintenance  member that asks for it no longer -> online
//	             neither member nor asking -> unknown
//	gone         member -> online
//	             after ForgetDelay -> forgotten
//
// FenceNode changes any state to fence, and then to unknown once the node is
// proven dead. There is no other way out of state fence.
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

// Config is the environment of a Tracker.
type Config struct {
	// Now returns the time for measuring delays. Only differences matter. With
	// a clock that is never set, a step of the wall clock cannot fence a node
	// too early or too late.
	Now func() ha.Epoch
	Log func(ha.Entry)
	// DiscountPauses keeps a pause of the master from counting as the absence of a node
	// that leaves meanwhile, see [Sightings.DiscountPause]. The Perl stack counts it.
	DiscountPauses bool
}

// Member is a node that is configured in the cluster.
type Member struct {
	Online bool // in the quorate partition
}

// Tracker holds the state of every node.
type Tracker struct {
	cfg    Config
	states map[string]ha.NodeState
	// lastOnline is when a node was last seen online or, if it never was, when
	// it was first checked. It is not part of the manager status. A new master
	// gives every node the full delay again, unless Remember adds an earlier
	// time.
	lastOnline Sightings
	updated    ha.Epoch // by the last Update; 0 before the first
}

// New returns a Tracker that starts with the given states, usually those of the
// last manager status.
func New(cfg Config, initial map[string]ha.NodeState) *Tracker {
	t := &Tracker{
		cfg:        cfg,
		states:     make(map[string]ha.NodeState, len(initial)),
		lastOnline: Sightings{},
	}
	maps.Copy(t.states, initial)
	return t
}

// Remember adds the times when nodes were last seen online before this node
// became master, measured by [Config.Now]. What the tracker has seen itself
// takes precedence.
func (t *Tracker) Remember(seen Sightings) {
	for node, at := range seen {
		if _, known := t.lastOnline[node]; !known {
			t.lastOnline[node] = at
		}
	}
}

// Sightings contains the time when each node was last seen online.
type Sightings map[string]ha.Epoch

// Update records which nodes are online now. For a node that was never seen
// online, the time of the first check counts, as in a Tracker. Nodes that have
// left the cluster are removed.
func (s Sightings) Update(members map[string]Member, now ha.Epoch) {
	for node, member := range members {
		if _, known := s[node]; member.Online || !known {
			s[node] = now
		}
	}
	maps.DeleteFunc(s, func(node string, _ ha.Epoch) bool {
		_, ok := members[node]
		return !ok
	})
}

// usualPause is the longest time between two updates if all is well, in seconds: a round of
// the master, and a write that hangs until corosync has dropped a node.
const usualPause = 20

// DiscountPause is called before an update, with the time of the one before. Nodes that were
// online then may have left only just now. So however long the process was held up, they
// count as online until usualPause ago.
func (s Sightings) DiscountPause(updated, now ha.Epoch) {
	for node, at := range s {
		if at == updated {
			s[node] = max(at, now-usualPause)
		}
	}
}

// State returns the state of a node, or NodeUnknown if it has none.
func (t *Tracker) State(node string) ha.NodeState {
	if s, ok := t.states[node]; ok {
		return s
	}
	return ha.NodeUnknown
}

// Online reports whether services may be started on the node.
func (t *Tracker) Online(node string) bool { return t.State(node) == ha.NodeOnline }

// Operational reports whether the node is online or in maintenance.
func (t *Tracker) Operational(node string) bool {
	s := t.State(node)
	return s == ha.NodeOnline || s == ha.NodeMaintenance
}

// Nodes returns every node that has a state, sorted.
func (t *Tracker) Nodes() []string { return slices.Sorted(maps.Keys(t.states)) }

// OnlineNodes returns the nodes on which services may be started, sorted.
func (t *Tracker) OnlineNodes() []string {
	return slices.DeleteFunc(t.Nodes(), func(node string) bool { return !t.Online(node) })
}

// Statuses returns a copy of all states, to be written to the manager status.
func (t *Tracker) Statuses() map[string]ha.NodeState { return maps.Clone(t.states) }

// Changed reports whether nodes have joined or left the cluster since the last
// Update.
func (t *Tracker) Changed(members map[string]Member) bool {
	for node := range members {
		if t.states[node] == "" {
			return true
		}
	}
	for node := range t.states {
		if _, ok := members[node]; !ok {
			return true
		}
	}
	return false
}

// OfflineForLongOrStartClock reports whether the node has been offline for
// FenceDelay. It has a side effect: if the node was neither seen online nor
// checked before, the delay starts with this call. For a node that is online,
// it returns false and starts no delay.
func (t *Tracker) OfflineForLongOrStartClock(node string) bool {
	return t.offlineFor(node, FenceDelay)
}

// Away returns for how many seconds a node has not been seen online, or 0 if
// that is not known.
func (t *Tracker) Away(node string) ha.Epoch {
	since, known := t.lastOnline[node]
	if !known {
		return 0
	}
	return t.cfg.Now() - since
}

func (t *Tracker) offlineFor(node string, delay ha.Epoch) bool {
	if t.Online(node) {
		return false
	}
	now := t.cfg.Now()
	since, running := t.lastOnline[node]
	if !running {
		t.lastOnline[node] = now
		return false
	}
	return now-since >= delay
}

// Update updates the state of every node from the cluster membership and the
// modes of the LRMs. A missing mode counts as ha.ModeUnknown. The error names
// the nodes whose current state is invalid. They keep it, and all other nodes
// are updated.
func (t *Tracker) Update(members map[string]Member, modes map[string]ha.LRMMode) error {
	now := t.cfg.Now()
	if t.cfg.DiscountPauses && t.updated != 0 {
		t.lastOnline.DiscountPause(t.updated, now)
	}
	t.updated = now
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(members)) {
		if !members[node].Online {
			continue
		}
		t.lastOnline[node] = now
		errs = append(errs, t.updateOnline(node, modes[node]))
	}
	for _, node := range t.Nodes() {
		member, configured := members[node]
		if member.Online {
			continue
		}
		errs = append(errs, t.updateOffline(node, configured, modes[node]))
	}
	return errors.Join(errs...)
}

// updateOnline updates a node that is in the quorate partition.
func (t *Tracker) updateOnline(node string, mode ha.LRMMode) error {
	switch state := t.State(node); state {
	case ha.NodeOnline:
		if mode == ha.ModeMaintenance {
			t.move(node, ha.NodeMaintenance)
		}
	case ha.NodeMaintenance:
		if mode != ha.ModeMaintenance {
			t.move(node, ha.NodeOnline)
		}
	case ha.NodeUnknown, ha.NodeGone:
		t.move(node, ha.NodeOnline)
	case ha.NodeFence: // even if it is back, it must be fenced first
	default:
		return invalidState(node, state)
	}
	return nil
}

// updateOffline updates a node that is not in the quorate partition. It may
// still run guests.
func (t *Tracker) updateOffline(node string, configured bool, mode ha.LRMMode) error {
	switch state := t.State(node); state {
	case ha.NodeOnline:
		t.move(node, ha.NodeUnknown)
	case ha.NodeMaintenance:
		// As long as it requests maintenance, it may reboot without being
		// fenced.
		if mode != ha.ModeMaintenance {
			t.move(node, ha.NodeUnknown)
		}
	case ha.NodeUnknown:
		if !configured {
			t.move(node, ha.NodeGone)
		}
	case ha.NodeFence: // until it is fenced
	case ha.NodeGone:
		if t.offlineFor(node, ForgetDelay) {
			t.forget(node)
		}
	default:
		return invalidState(node, state)
	}
	return nil
}

func invalidState(node string, state ha.NodeState) error {
	return fmt.Errorf("detected unknown node state '%s' of node '%s'", state, node)
}

// move sets the state of a node. All state changes use it.
func (t *Tracker) move(node string, to ha.NodeState) {
	from := t.State(node)
	t.states[node] = to
	t.log(ha.LevelInfo, node, "node '%s': state changed from '%s' => '%s'", node, from, to)
}

func (t *Tracker) forget(node string) {
	delete(t.lastOnline, node)
	delete(t.states, node)
	t.log(ha.LevelNotice, node, "deleting gone node '%s', not a cluster member anymore.", node)
}

func (t *Tracker) log(level ha.Level, node, format string, args ...any) {
	t.cfg.Log(ha.Entry{Level: level, Node: node, Text: fmt.Sprintf(format, args...)})
}
