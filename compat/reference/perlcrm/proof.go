package perlcrm

import (
	"fmt"
	"maps"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// A promise or a device proves that a node was dead at some moment. The node may boot again
// right afterwards. So the master writes the state fence before it relies on either: an LRM
// that starts later reads it, and starts no guest.

// agentLockHolder returns a node with the lock of its LRM.
func (r *round) agentLockHolder(node string) holder {
	l := r.lrm(node)
	h := holder{node: node, plan: r.prover.config.Plan(node, l.promise), active: r.modes[node] == ha.ModeActive}
	h.lock, h.lostWith = r.prover.watch.AgentLock(node, l.written)
	if status := r.statuses[node]; status != nil && r.prover.watch.LeftAfter(node, status.Timestamp) {
		h.farewell = status.Farewell
	}
	if len(h.plan.Levels) > 0 && !r.needsOff(h) {
		h.plan.Levels, h.plan.OffSuffices = nil, false
	}
	return h
}

// needsOff reports whether a guest of a node may run, or waits to run elsewhere until the node is dead.
// Otherwise a device would only end the guests outside of HA.
func (r *round) needsOff(h holder) bool {
	lrm := r.statuses[h.node]
	for sid, s := range r.services {
		if s.Node != h.node {
			continue
		}
		mayRun := lrm == nil || lrm.State != ha.LRMWaitForAgentLock && !foundStopped(lrm, sid)
		wanted := r.configured[sid].State == ha.RequestStarted && h.farewell == ""
		if mayRun || wanted || !r.lockProves(s) {
			return true
		}
	}
	return false
}

// proofIsDue reports whether the death of an offline node can be proven now, without a device.
func (r *round) proofIsDue(node string) bool {
	h := r.agentLockHolder(node)
	return r.confirmed(node) || h.farewell != "" || r.prover.promiseRanOut(h) || r.nodes.Away(node) > ha.LockLifetime && r.mayBeDead(node)
}

// lostEarly reports whether a node is to be fenced before the usual delay is over, because
// it is dead by its promise or by the word of a person, has fence devices, or has switched itself off. One
// that reboots gets the delay, as the shutdown policy "failover" promises.
func (r *round) lostEarly(node string) bool {
	if r.confirmed(node) {
		return true
	}
	if _, absent := r.prover.watch.Absent(node); !absent || r.nodes.Online(node) {
		return false
	}
	h := r.agentLockHolder(node)
	return h.farewell == ha.FarewellOff || r.prover.promiseRanOut(h) || r.prover.devicesDue(h, r.status.Fencing)
}

// proveDead takes the next step to prove the death of a node in state fence. Every proof
// ends with the agent lock in the hands of the master; proveDead reports whether it is.
func (r *round) proveDead(node string) (proven bool) {
	h := r.agentLockHolder(node)
	devices := fence.Failed
	if !r.confirmed(node) {
		devices = r.switchOff(h)
	}
	switch {
	case r.confirmed(node):
		proven = r.breakAgentLock(h, fence.ByPerson)
	case h.plan.NeedsBoth() && devices == fence.Pending:
		return false
	case h.plan.OffSuffices && devices == fence.Confirmed:
		proven = r.breakAgentLock(h, fence.ByDevice)
	case r.prover.promiseRanOut(h):
		proven = r.breakAgentLock(h, fence.ByPromise)
	}
	if !proven && !r.takeAgentLock(node) {
		return false
	}
	if !proven {
		proof := fence.ByLock
		if h.plan.NeedsBoth() && devices == fence.Confirmed {
			proof = fence.ByBoth
		} else if h.farewell != "" {
			proof = fence.ByShutdown
		}
		r.recordProof(history.KindFence, node, proof)
	}
	r.prover.devices.Halt(node) // the next fencing of this node needs its own confirmation
	r.written.locked[node] = true
	delete(r.fencing.returned, node)
	return true
}

// switchOff takes the next step with the devices of a node. Devices that must not be used
// count as failed.
func (r *round) switchOff(h holder) fence.Outcome {
	p := r.prover
	if !p.devicesDue(h, r.status.Fencing) {
		p.devices.Halt(h.node)
		return fence.Failed
	}
	if !p.devices.Begun(h.node) {
		if !r.announceFence() {
			return fence.Pending
		}
		p.devices.Begin(h.node, p.config, !h.active)
	}
	return p.devices.Off(h.node)
}

// breakAgentLock takes the lock of a dead node before it expires, unless the node may have come
// back before the announcement.
func (r *round) breakAgentLock(h holder, proof fence.Proof) bool {
	if !r.announceFence() || !r.prover.watch.StillCalm() || !r.env.BreakAgentLock(h.node, h.lock.Stamp) {
		return false
	}
	r.logNode(ha.LevelInfo, h.node, fmt.Sprintf("fencing: took the lock of node '%s' before it expired (proof: %s)", h.node, proof))
	r.recordProof(history.KindFence, h.node, proof)
	return true
}

// announceFence refreshes the manager lock and writes the status. If both succeed, this
// node is master and has quorum, and every node reads of the fencing before it reads
// anything newer. The write at the end of the round logs an error.
func (r *round) announceFence() bool { return r.lock.Confirm() && r.writeStatus() == nil }

// fences reports whether a node is in state fence, here or in the written status, or is
// being switched off for a service that is not guarded.
func (m *Manager) fences(node string) bool {
	return m.nodes.State(node) == ha.NodeFence || m.written.nodes[node] == ha.NodeFence || m.fencing.switching[node]
}

// inheritRecords returns the fence records of the last master. Its agents ended with it.
func inheritRecords(old *ha.ManagerStatus, cfg Config) map[string]ha.FenceRecord {
	if !cfg.native() {
		return nil
	}
	for node, record := range old.Fencing {
		if record.Step.UnderWay() {
			record.Step = ha.FenceInterrupted
			old.Fencing[node] = record
		}
	}
	return old.Fencing
}

// updateRecords puts into the status what the fence devices have done.
func (r *round) updateRecords() {
	for node, record := range r.prover.devices.TakeRecords() {
		if r.status.Fencing == nil {
			r.status.Fencing = map[string]ha.FenceRecord{}
		}
		// This node may have made the record long ago, as a slave.
		if last := r.status.Fencing[node]; last.By == record.By || last.Time <= record.Time || record.Step.UnderWay() {
			r.status.Fencing[node] = record
		}
	}
	maps.DeleteFunc(r.status.Fencing, func(node string, _ ha.FenceRecord) bool { return r.status.NodeStatus[node] == "" })
}
