package decide

import (
	"fmt"
	"slices"

	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// A drain moves the guests of its node by commands, a few at a time. This file has what the master leaves undone meanwhile.

// Steering is [ha.Steering] as a round has read it. Package replay stores it.
type Steering struct {
	ha.Steering
	// Unknown means that the record could not be read. Whatever may depend on it waits for a later round.
	Unknown bool `json:"unknown,omitempty"`
}

// isHeld reports whether a move that the master would choose to make is left to a drain.
func (r *round) isHeld(sid ha.SID, target string) bool {
	steering, from := r.reader.Steering(), r.services[sid].Node
	return steering.Unknown || steering.Holds(sid, from, target, r.status, r.in.Nodes.LRMs[from])
}

// reasonOfCommand returns what the history says about a move by command.
func (r *round) reasonOfCommand(cmd ha.Command) history.Reason {
	why := history.Reason{Cause: history.CauseCommand}
	if steering := r.reader.Steering(); steering.Lists(cmd.SID) {
		why.Drained = steering.Node
	}
	return why
}

// isGroupHeld is isHeld for a service and those that would be taken along.
func (r *round) isGroupHeld(sid ha.SID, target string) bool {
	return slices.ContainsFunc(r.placer.Group(sid), func(member ha.SID) bool { return r.isHeld(member, target) })
}

// holdForDrain is isHeld, and says so once.
func (s *service) holdForDrain(target string) bool {
	if !s.isHeld(s.sid, target) {
		return false
	}
	if steering := s.reader.Steering(); !steering.Unknown && s.noteHoldReason("drain") {
		s.log(ha.LevelInfo, "service '%s' stays on node '%s' until the drain of node '%s' moves it", s.sid, s.Node, steering.Node)
	}
	return true
}

// staysBehind reports whether a service is not taken along by a partner.
func (r *round) staysBehind(sid ha.SID) bool {
	steered := r.reader.Steering().Services[sid]
	cannotRestart := steered.Restart > 0 && !r.in.Nodes.LRMs[r.services[sid].Node].StopsCleanly()
	return steered.Stays || cannotRestart
}

// restartTimeout returns how long a started guest has to shut down if it must not be migrated live, and otherwise 0.
func (s *service) restartTimeout() ha.Seconds {
	if s.State != ha.Started || s.isEvacuated || !s.lrm().StopsCleanly() {
		return 0
	}
	return s.reader.Steering().Services[s.sid].Restart
}

// reserveMove is reserveSpace for a move that may become a restart.
func (s *service) reserveMove(order ha.ServiceStatus) bool {
	if timeout := s.restartTimeout(); timeout > 0 {
		order.State, order.Timeout, order.Unforced = ha.Relocate, fmt.Sprint(timeout), true
	}
	return s.reserveSpace(order)
}

// restartOn begins the relocation of a guest that must neither be migrated live nor be stopped by force.
func (s *service) restartOn(target string, timeout ha.Seconds, params ...param) error {
	s.log(ha.LevelInfo, "relocate service '%s' to node '%s', if it shuts down within %d s", s.sid, target, timeout)
	return s.move(ha.Relocate, append(params, withTimeout(fmt.Sprint(timeout)), withoutForce)...)
}

// forgetDrainedNode keeps a service that a command moves from returning to a drained node by itself.
func (s *service) forgetDrainedNode() {
	if steering := s.reader.Steering(); !s.isEvacuated && steering.Lists(s.sid) && s.MaintenanceNode == steering.Node {
		s.MaintenanceNode = ""
	}
}

// useSpareNode ends the maintenance of a drain if a service that finds no node could be recovered there.
func (s *service) useSpareNode() {
	steering := s.reader.Steering()
	node := steering.Node
	if !steering.Spare || !s.status.NodeRequest[node].Maintenance || !s.wantedStarted(s.sid) {
		return
	}
	works := s.isMember(node) && !s.in.Nodes.Closed(node) && !s.in.Nodes.Unfit(node) && !s.in.Nodes.LRMs[node].IsGoingDown()
	if !works || !s.suits(node) {
		return
	}
	s.log(ha.LevelWarning, "ending the maintenance of node '%s' for its drain, because no other node can take service '%s'", node, s.sid)
	s.requestMaintenance(node, false)
}

// suits reports whether the service could be recovered on a node that placement leaves out because it is in maintenance.
func (s *service) suits(node string) bool {
	allowed, _ := s.in.Rules.NodeAffinity(s.sid, []string{node})
	isTaken := slices.ContainsFunc(s.in.Rules.Separate(s.sid), func(sid ha.SID) bool {
		other := s.services[sid]
		return other != nil && other.State != ha.Stopped && other.Node == node
	})
	if len(allowed) == 0 || isTaken {
		return false
	}
	question := feasible.Question{SID: s.sid, From: s.Node, To: node, Way: feasible.Recovery, Origin: s.Unstarted.Origin}
	return s.reader.GuestFit(question).Flaw != placement.CannotStart
}
