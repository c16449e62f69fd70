package decide

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
	"pveha/internal/platform"
	"pveha/internal/safety"
)

// This file has what follows from the loss and the fencing of a node. Package fence decides when either is certain.

// request asks the fencing state machine for a goal, once in a round and its follow-ups.
func (r *round) request(node string, goal fence.Goal) {
	request := fence.Request{Node: node, Goal: goal}
	if !r.progress.requested[request] {
		lazymap.Set(&r.progress.requested, request, true)
		r.requests = append(r.requests, request)
	}
}

// markIfLost puts a service into state fence if its node is lost, and if the fencing of that node would show that
// the guest has stopped. Any master recovers a service from that state, also one of the Perl stack.
func (s *service) markIfLost() (marked bool, err error) {
	if s.isMember(s.Node) {
		return s.markIfStalled()
	}
	if !s.reader.NodeLost(s.Node, s.status) && !s.in.Results.Lost[s.Node] {
		if !s.status.Cluster().GoingDown() {
			s.request(s.Node, fence.GoalLost)
		}
		return false, nil
	}
	if !s.ensureFenceable() {
		return false, nil
	}
	return true, s.move(ha.Fence)
}

// markIfStalled does the same for a member that has booted and does not work. It is fenced like a lost node, by its
// lock. No device and no administrator can confirm that a member is off, so an unprotected guest stays.
// A guest that was sent to an idle LRM which has stopped working is treated alike.
func (s *service) markIfStalled() (marked bool, err error) {
	neverStarted := s.in.Dormant[s.Node] && s.State == ha.Started && !s.Running
	if !s.in.Stalled[s.Node] && !neverStarted || !safety.LockSuffices(s.ServiceStatus, s.in.SplitBrainRisk) || s.status.Cluster().GoingDown() {
		return false, nil
	}
	return true, s.move(ha.Fence)
}

// ensureFenceable reports whether taking the agent lock of its lost node shows that a guest has stopped.
//
// A guest that no watchdog protects may keep running although the lock is free. Its service keeps its state, and
// continues as before if the node returns. The round requests a power-off instead: once a fence device or the
// administrator confirms it, the guest runs nowhere, which is as good as being protected.
func (s *service) ensureFenceable() bool {
	switch {
	case safety.LockSuffices(s.ServiceStatus, s.in.SplitBrainRisk):
		return true
	case s.config.Node != s.Node: // the guest has migrated, or the administrator has moved it
		s.fixLocation()
		return false
	}
	switch s.in.Results.Off[s.Node] {
	case fence.Confirmed:
		safety.ProtectStopped(s.ServiceStatus)
		return true
	case fence.Failed:
		lazymap.Set(&s.unconfirmed, s.sid, true)
	case fence.Pending:
		s.request(s.Node, fence.GoalPowerOff)
	}
	return false
}

// fenceNodes advances the fencing of every node that needs it, and moves the services of fenced nodes to state
// recovery. It reports whether a fencing has completed.
func (r *round) fenceNodes() (changed bool, err error) {
	fenced := map[string]bool{}
	for _, sid := range r.progress.open {
		s := r.services[sid]
		if s.State != ha.Fence {
			continue
		}
		if _, tried := fenced[s.Node]; !tried {
			fenced[s.Node] = r.fenceNode(s.Node)
		}
		if !fenced[s.Node] {
			continue
		}
		if err := r.service(sid).move(ha.Recovery); err != nil {
			return changed, err
		}
		changed = true
	}
	for _, node := range r.states.Nodes() {
		if _, tried := fenced[node]; tried || r.states[node] != ha.NodeFence {
			continue
		}
		// The administrator has removed its services. The node must not stay in this state for ever.
		if r.in.followUp == nil {
			r.emit(RepeatedLog{Level: ha.LevelNotice, Node: node, Text: "node '" + node + "' in fence state but no services to-fence! admin interference?!"})
		}
		if r.fenceNode(node) {
			changed = true
		}
	}
	return changed, nil
}

// fenceNode puts a node into state fence and requests its agent lock. Once the results show that the master has
// that lock, the state becomes unknown, and fenceNode reports that the node's services may be recovered.
func (r *round) fenceNode(node string) (fenced bool) {
	if r.states[node] != ha.NodeFence {
		r.emit(Log(r.states.Move(node, ha.NodeFence)))
		r.emit(Notify{Prefix: nodestate.PrefixStart, FailedNode: node, Subject: fmt.Sprintf("Try to fence node '%s'", node)})
		lazymap.Set(&r.progress.requested, fence.Request{Node: node, Goal: fence.GoalAgentLock}, true)
		r.requests = append(r.requests, fence.Request{Node: node, Goal: fence.GoalAgentLock, Began: true})
	}
	used := r.progress.fencings[node]
	if used >= r.in.Results.Fenced[node] {
		r.request(node, fence.GoalAgentLock)
		return false
	}
	lazymap.Set(&r.progress.fencings, node, used+1)
	text := fmt.Sprintf("fencing: acknowledged - got agent lock for node '%s'", node)
	r.emit(Log{Level: ha.LevelInfo, Node: node, Text: text})
	r.emit(Log(r.states.Move(node, ha.NodeUnknown)))
	r.emit(Notify{Prefix: nodestate.PrefixSuccess, FailedNode: node, Subject: text})
	r.countFencing(node)
	return true
}

// countFencing notes that a node was fenced.
func (r *round) countFencing(node string) {
	was := r.status.Fenced[node]
	if was.Away {
		return
	}
	lazymap.Set(&r.status.Fenced, node, placement.CountFencing(was, r.in.Now))
	if left := r.placer.AvoidedFor(node); left > 0 {
		text := platform.Sprintf("node '%s' was fenced %d times within an hour: for %v it gets only {guests} that no other node suits", node, placement.FlappingFences, left)
		r.remark("", history.Remark{Subject: history.SubjectPlacement, Text: text})
	}
}

// expireFenceRecords drops the administrator's confirmations for nodes that have been seen again. A
// new master cannot rule out a return before its term began, unless the sync barrier can. It also
// records which fenced nodes are back, and forgets old fencings.
func (r *round) expireFenceRecords() {
	maps.DeleteFunc(r.status.Proofs.Confirmed, func(node string, c ha.Confirmation) bool { return !r.confirmationHolds(node, c) })
	for node, c := range r.in.Confirmed {
		if !r.status.Confirmed(node) && !r.isMember(node) {
			lazymap.Set(&r.status.Proofs.Confirmed, node, c)
		}
	}
	for node, fences := range r.status.Fenced {
		fences.Away = fences.Away && !r.isMember(node)
		r.status.Fenced[node] = fences
		if !placement.FencingsMatter(fences, r.in.Now) {
			delete(r.status.Fenced, node)
		}
	}
}

// confirmationSlack is how much older than the absence of its node a confirmation may seem, in
// seconds. The two are measured on different nodes.
const confirmationSlack = 5

// confirmationHolds reports whether a node has been away all the time since a confirmation.
func (r *round) confirmationHolds(node string, c ha.Confirmation) bool {
	_, stands := r.in.Confirmed[node]
	if r.isMember(node) {
		return false
	}
	givenWhileAway := r.in.Now.Sub(c.Time) <= r.in.Nodes.Away[node]+confirmationSlack
	return stands || givenWhileAway
}

// confirmOff carries out the command with which the administrator states that a node is off.
func (r *round) confirmOff(node string, c ha.Confirmation, line string) {
	switch {
	case r.isMember(node):
		r.recordRefusal(Log{Level: ha.LevelErr, Node: node, Text: "crm command error - node is a member of the cluster: " + line})
	case !r.confirmationHolds(node, c):
		r.recordRefusal(Log{Level: ha.LevelErr, Node: node, Text: "crm command error - node may have been back since, or the clocks differ: " + line})
	default:
		lazymap.Set(&r.status.Proofs.Confirmed, node, c)
		r.emit(Log{Level: ha.LevelWarning, Node: node, Text: fmt.Sprintf("fencing: %s confirms that node '%s' is off (given at %s)",
			c.By, node, time.Unix(int64(c.Time), 0).UTC().Format(time.RFC3339))})
	}
}

// reportWaiting puts the services that wait for a fencing confirmation into the status. When some of a node
// begin to wait, it says so in the log and in a notification.
func (r *round) reportWaiting() {
	over := func(sid ha.SID) bool {
		s := r.services[sid]
		return s == nil || safety.LockSuffices(s, r.in.SplitBrainRisk) || r.isMember(s.Node)
	}
	waiting, news := slices.DeleteFunc(r.status.Proofs.Waiting, over), map[string][]ha.SID{}
	for _, sid := range slices.DeleteFunc(slices.Sorted(maps.Keys(r.unconfirmed)), over) {
		if _, known := slices.BinarySearch(waiting, sid); !known {
			news[r.services[sid].Node] = append(news[r.services[sid].Node], sid)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(news)) {
		waiting = append(waiting, news[node]...)
		text := platform.Sprintf("node '%s' is lost, and {guests} may still run there without a watchdog. "+
			"Switch it off, then recover them with '%s'", node, ha.ConfirmCommand(node))
		r.emit(Log{Level: ha.LevelWarning, Node: node, Text: text})
		r.emit(Notify{Prefix: nodestate.PrefixWaiting, FailedNode: node, Subject: text, Waiting: news[node]})
	}
	slices.Sort(waiting)
	r.status.Proofs.Waiting = slices.Compact(waiting)
}
