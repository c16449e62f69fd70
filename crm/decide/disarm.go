package decide

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/release"
	"pveha/internal/safety"
)

// requestDisarm starts to suspend the HA stack.
func (r *round) requestDisarm(mode ha.DisarmMode) {
	if d := r.status.Disarm; d != nil {
		r.refuse(ha.LevelNotice, "", "ignoring disarm-ha command - already in disarm state (%s)", d.State)
		return
	}
	if why := r.cannotDisarm(); why != "" {
		r.refuse(ha.LevelErr, "", "crm command 'disarm-ha %s' error - %s", mode, why)
		return
	}
	r.log(ha.LevelInfo, "", "got crm command: disarm-ha %s", mode)
	if mode == ha.DisarmIgnore {
		for _, sid := range r.sids() {
			r.log(ha.LevelInfo, sid, "disarm: suspending HA tracking for service '%s'", sid)
		}
	}
	if r.status.Cluster() != nil { // the administrator takes over
		r.status.Proofs.Cluster = nil
	}
	r.status.Disarm = &ha.Disarm{Mode: mode, State: ha.Disarming}
}

// cannotDisarm returns why HA must not be disarmed, or "". A node with an old release does not know
// about disarming. As master it would silently arm HA again. It would also mistake the lock that a
// disarmed LRM has released for a sign that its node is fenced, and recover guests that still run
// there.
func (r *round) cannotDisarm() string {
	nodes, err := r.releases()
	switch {
	case err != nil:
		return fmt.Sprintf("cannot tell whether every node knows it: %v", err)
	case len(nodes.Lack(release.Disarm)) > 0:
		return nodes.Unsupported(release.Disarm)
	}
	return ""
}

// warnOfOldNodes logs that a node has joined the disarmed cluster that does not know of
// disarming.
func (r *round) warnOfOldNodes() {
	if nodes, err := r.releases(); err == nil && len(nodes.Lack(release.Disarm)) > 0 {
		r.logRepeated(ha.LevelWarning, "", "HA stack is disarmed, which an old node does not know: it must not become master - %s",
			nodes.Unsupported(release.Disarm))
	}
}

func (r *round) releases() (release.Cluster, error) {
	read := r.reader.NodeReleases()
	return read.Nodes, read.Err
}

// arm ends the suspension.
func (r *round) arm() {
	if r.status.Disarm == nil {
		r.refuse(ha.LevelNotice, "", "ignoring arm-ha command - HA stack is not disarmed")
		return
	}
	r.log(ha.LevelInfo, "", "got crm command: arm-ha")
	if r.status.Cluster() != nil {
		r.outage.enter(ha.ClusterStarting)
	}
	r.rearm()
}

func (r *round) rearm() {
	if r.status.Disarm.Mode == ha.DisarmIgnore {
		r.followManualMoves()
	}
	safety.DropProtection(r.status, r.in.Nodes)
	for _, sid := range r.sids() { // an acknowledgement from before the disarm must not count as protection
		if s := r.services[sid]; s.Raw == nil {
			r.renewCommand(s)
		}
	}
	r.status.Disarm = nil
}

// followManualMoves corrects the nodes of services whose guests were moved by hand while
// the stack was disarmed. A service whose node is being fenced is corrected after that:
// otherwise its new node would be fenced in place of the old one.
func (r *round) followManualMoves() {
	for _, sid := range r.sids() {
		s := r.services[sid]
		cfg, ok := r.config(sid)
		moved := ok && s.Raw == nil && cfg.Node != s.Node
		if !moved || s.State.BeingFenced() {
			continue
		}
		r.log(ha.LevelInfo, sid, "service '%s': updating node '%s' => '%s' (changed while disarmed)",
			sid, s.Node, cfg.Node)
		r.recordDecision(sid, cfg.Node, history.Reason{Cause: history.CauseFound})
		safety.FoundOn(s, cfg.Node)
		r.renewCommand(s) // the results of the old node do not count for the new one
	}
}

// disarm continues to suspend the stack. Services that are being fenced, recovered or moved continue until
// that is done: disarm returns them. All others are suspended at once, so that their LRMs can
// release their locks, or end.
func (r *round) disarm() (busy []ha.SID, err error) {
	d := r.status.Disarm
	r.warnOfOldNodes()
	busy = r.deferDisarm()
	for _, sid := range r.sids() {
		// An extra round must not freeze a service before an LRM could see its recovery.
		if r.services[sid].State.DefersDisarm() || r.memory.Recovered[sid] {
			continue
		}
		if err := r.service(sid).suspend(d.Mode); err != nil {
			return nil, err
		}
	}
	allSuspended := busy == nil && len(r.memory.Recovered) == 0
	switch held := r.heldMember(); {
	case held != "":
		r.logRepeated(ha.LevelWarning, "", "deferring disarm - on node '%s' %s", held, r.in.Nodes.LRMs[held].Answer.Contest())
		d.State = ha.Disarming
	case allSuspended && d.State != ha.Disarmed && r.allLRMsDisarmed():
		r.log(ha.LevelInfo, "", "all LRMs disarmed, HA stack is now fully disarmed")
		d.State = ha.Disarmed
	}
	// Otherwise it stays disarmed: any other LRM that comes back disarms by itself.
	r.memory.Disarmed = d.State == ha.Disarmed
	return busy, nil
}

// deferDisarm returns the services that are being fenced, recovered or moved,
// nil when there are none.
func (r *round) deferDisarm() (busy []ha.SID) {
	for _, sid := range r.sids() {
		state := r.services[sid].State
		if !state.DefersDisarm() {
			continue
		}
		level := ha.LevelInfo
		if state == ha.Fence || state == ha.Recovery {
			level = ha.LevelWarning
		}
		r.logRepeated(level, sid, "deferring disarm - service '%s' is in '%s' state", sid, state)
		busy = append(busy, sid)
	}
	return busy
}

// suspend takes one service out of the lifecycle. It drops commands, failed nodes and
// the like, so that the service starts afresh when the stack is armed again. Only the
// node to return to after maintenance is kept.
func (s *service) suspend(mode ha.DisarmMode) error {
	if s.reportIfUnreadable() || safety.StaysStopped(s.status, s.ServiceStatus, s.in.Nodes) {
		return nil
	}
	kept := ha.ServiceStatus{State: s.State, Node: s.Node, UID: s.UID, MaintenanceNode: s.MaintenanceNode}
	safety.CarryIntoDisarm(s.ServiceStatus, &kept, mode, s.in.Nodes)
	if mode == ha.DisarmIgnore {
		if s.Unforced { // after the disarm it must not become an ordinary stop
			kept.Timeout, kept.Unforced = s.Timeout, true
		}
		if s.Target != "" || s.Timeout != "" {
			// Without these fields it is a different command, to which the old result must not
			// apply.
			s.renewCommand(s.ServiceStatus)
			kept.UID = s.UID
		}
		*s.ServiceStatus = kept
		return nil
	}
	if s.tracksUnstarted() && s.hasProcess() {
		s.Unstarted = ha.Unstarted{}
	}
	kept.Unstarted.Origin = s.Unstarted.Origin // nobody can start a frozen guest, so its disks stay where they are
	switch s.State {
	case ha.Started, ha.Stopped, ha.RequestStop, ha.RequestStart, ha.RequestStartBalance:
		s.log(ha.LevelInfo, "disarm: freezing service '%s' (was '%s')", s.sid, s.State)
		if s.State == ha.RequestStartBalance && s.config.Node == s.Target {
			kept.Node = s.Target // it has moved already, and the result will not be read
		}
		kept.State = ha.Freeze
		return s.enter(kept)
	case ha.Freeze, ha.Error:
	case ha.Fence, ha.Recovery, ha.Migrate, ha.Relocate: // waited for, see deferDisarm
	}
	return nil
}

// heldMember returns a member whose LRM keeps its watchdog open for an absent peer, or "". That LRM closes it for a
// reboot, and opens it again afterwards. Only a shutdown of the cluster releases it.
func (r *round) heldMember() string {
	if r.status.Cluster() != nil {
		return ""
	}
	for _, node := range r.states.Nodes() {
		if lrm := r.in.Nodes.LRMs[node]; r.isMember(node) && lrm != nil && lrm.Answer.Holds && lrm.Answer.Contested {
			return node
		}
	}
	return ""
}

// allLRMsDisarmed reports whether no member has an open watchdog. The Perl stack depends on the mode, which an
// LRM announces before it closes its watchdog, and does not ask nodes in maintenance.
func (r *round) allLRMsDisarmed() bool {
	for _, node := range r.states.Nodes() {
		if r.isMember(node) && !closedWatchdog(r.in.Nodes.LRMs[node], ha.CountActiveServices(r.services, node)) {
			if r.in.Nodes.Modes[node] == ha.ModeMaintenance && !r.in.Nodes.LRMs[node].ListsGuests() {
				r.logRepeated(ha.LevelWarning, "", "deferring disarm - node '%s' is in maintenance, and its LRM keeps the watchdog open for its services", node)
			}
			return false
		}
	}
	return true
}

// closedWatchdog reports whether an LRM has closed its watchdog for a disarm, given the number of
// its active services.
func closedWatchdog(lrm *ha.LRMStatus, active int) bool {
	switch {
	case lrm == nil:
		return false
	case lrm.Mode != ha.ModeDisarm && lrm.Mode != ha.ModeMaintenance: // it has not read the request yet
		return false
	case lrm.ListsGuests():
		return lrm.WatchdogClosed
	case lrm.Mode == ha.ModeMaintenance:
		return active == 0
	}
	return lrm.State != ha.LRMActive && lrm.State != ha.LRMLostAgentLock
}
