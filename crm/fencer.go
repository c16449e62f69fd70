package crm

import (
	"fmt"
	"maps"
	"slices"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/proof"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// fencer answers the questions of a master's rounds about lost nodes. A [proof.Term] says what would be
// proof, and the fencer takes the steps to get it.
//
// A promise or a device proves that a node was dead at some moment. The node may boot again
// right afterwards. So the master writes the state fence before it relies on either: an LRM
// that starts later reads it, and starts no guest.
type fencer struct {
	env    Env
	term   *proof.Term
	prover *prover
	file   *statusFile
	record history.Sink

	records   map[string]ha.FenceRecord // what the fence devices have done, by node
	returned  map[string]bool           // shared with the CRM, see CRM.returned
	switching map[string]bool           // the devices of a node are at work for a service that is not guarded
	lrms      map[string]*ha.LRMStatus  // of this round
}

// inheritRecords returns the fence records of the last master. Its agents ended with it.
func inheritRecords(records map[string]ha.FenceRecord) map[string]ha.FenceRecord {
	for node, record := range records {
		if record.Step.UnderWay() {
			record.Step = ha.FenceInterrupted
			records[node] = record
		}
	}
	return records
}

func (f *fencer) beginRound(in *decide.Inputs) {
	clear(f.switching)
	f.lrms = in.Nodes.Read()
	f.prover.tell(f.term.Begin(in, f.env.Monotonic()))
	// The roll call may know of an absence that began before this CRM did.
	maps.DeleteFunc(in.Revived, func(sid ha.SID, _ bool) bool {
		node := in.Status.ServiceStatus[sid].Node
		return !in.Nodes.Members[node].Online && f.env.IsDown(node)
	})
	for _, node := range slices.Sorted(maps.Keys(in.Nodes.Members)) {
		if in.Nodes.Members[node].Online {
			continue
		}
		if c, stands := f.env.StandingConfirmation(node); stands {
			decide.Set(&in.Confirmed, node, c)
		}
	}
}

// readClaims fills in [decide.Inputs.Unprotected]. A claim of another node than the service's is left to
// the LRM that would start the guest.
func (f *fencer) readClaims(in *decide.Inputs) error {
	claims, err := f.env.CollectClaims()
	for _, claim := range claims {
		if s := in.Status.ServiceStatus[claim.SID]; claim.Unprotected && s != nil && s.Node == claim.Node {
			decide.Set(&in.Unprotected, claim.SID, true)
		}
	}
	return err
}

func (f *fencer) holder(in *decide.Inputs, node string) proof.Suspect {
	h := f.term.Suspect(in, f.file.status, node)
	h.Records = f.records
	return h
}

// lost answers [decide.Lost] in a round that began at a time.
func (f *fencer) lost(in *decide.Inputs, node string, began ha.Epoch) bool {
	h := f.holder(in, node)
	lost, devicesCount := f.term.Lost(h, f.file.status.Cluster(), f.env.Monotonic())
	if !lost && (!devicesCount || !f.prover.devicesDue(h)) {
		return false
	}
	if f.env.Monotonic() == began || f.file.status.NodeStatus[node] == ha.NodeFence {
		return true
	}
	// A round that was held up must not begin to fence a node that has joined again meanwhile.
	members, err := f.env.Members()
	return err != nil || !members[node].Online
}

// off answers [decide.Off]: it takes the next step to prove that a node is off.
func (f *fencer) off(in *decide.Inputs, node string) fence.Outcome {
	h, devices := f.holder(in, node), f.prover.devices
	switch {
	case h.Confirmed:
		f.env.VoidReport(node)
		return fence.Confirmed
	case f.prover.turn(h) == proof.Later:
		return fence.Pending
	case f.term.Resting(node, f.env.Monotonic()):
		return fence.Failed
	}
	outcome := f.switchOff(h)
	outcome, news := f.term.Off(h, proof.Devices{Outcome: outcome, FoundOn: devices.FoundOn(node), Spent: devices.Exhausted(node)}, f.env.Monotonic())
	f.prover.tell(news)
	if outcome == fence.Confirmed {
		f.env.VoidReport(node)
	}
	f.switching[node] = devices.Running(node) && !f.term.Resting(node, f.env.Monotonic())
	return outcome
}

// dead answers [decide.Dead]: it takes the next step to prove the death of a node in state fence. Every proof
// ends with the agent lock in the hands of the master; dead reports whether it is.
func (f *fencer) dead(in *decide.Inputs, node string) bool {
	h, devices := f.holder(in, node), fence.Failed
	if !h.Confirmed {
		devices = f.switchOff(h)
	}
	by, late := f.term.Proofs(h, devices, f.env.Monotonic())
	if f.hearReturned(in, node) == fence.ByReturn && f.breakLockOfReturned(node) {
		by = fence.ByReturn
	} else if by == "" || !f.breakAgentLock(h, by) {
		if by = late; by == "" || !f.takeAgentLock(h) {
			return false
		}
	}
	if by == fence.ByAdministrator || by == fence.ByDevice {
		f.env.VoidReport(node)
	}
	f.record.Record(proofEvent(history.KindFence, node, by))
	f.prover.devices.Stop(node) // the next fencing of this node needs its own confirmation
	f.file.locked[node] = true
	delete(f.returned, node)
	return true
}

// hearReturned passes on what the LRM of a node says that has rejoined in state fence.
func (f *fencer) hearReturned(in *decide.Inputs, node string) fence.Method {
	lrm := in.Nodes.LRMs[node]
	if lrm == nil || !proof.Acknowledges(f.file.status, node, lrm.Answer.Fence) {
		return ""
	}
	// A node that is about to be reset may not live to answer a roll call. If this master has given the order,
	// the announcement cannot be left from an earlier fencing.
	announcedToUs := lrm.Answer.Fence.ResetIn > 0 && f.term.BeganFencing(node)
	if !announcedToUs && (!in.Nodes.Members[node].Online || !f.env.IsFresh(node, lrm)) {
		return ""
	}
	return f.term.NoteReturn(node, lrm.Answer.Fence, f.env.Monotonic())
}

// breakLockOfReturned takes the lock that a node held before it lost its guests.
func (f *fencer) breakLockOfReturned(node string) bool {
	stamp, err := f.env.AgentLockStamp(node)
	if err != nil || !f.file.announce() || !f.env.BreakAgentLock(node, stamp) {
		return false
	}
	f.env.Log(ha.Entry{Level: ha.LevelInfo, Node: node, Text: fmt.Sprintf("fencing: node '%s' is back, and reports that its guests are gone (proof: %s)", node, fence.ByReturn)})
	return true
}

// switchOff takes the next step with the devices of a node. Devices that must not be used
// count as failed.
func (f *fencer) switchOff(h proof.Suspect) fence.Outcome {
	if !f.prover.devicesDue(h) {
		f.prover.devices.Stop(h.Node)
		return fence.Failed
	}
	if !f.prover.devices.Running(h.Node) && !f.file.announce() {
		return fence.Pending
	}
	return f.prover.switchOff(h.Node, !h.Active)
}

// breakAgentLock takes the lock of a dead node before it expires, unless the node may have come
// back before the announcement.
func (f *fencer) breakAgentLock(h proof.Suspect, by fence.Method) bool {
	if !f.file.announce() || !f.prover.stillCalm() || !f.env.BreakAgentLock(h.Node, h.Lock.Stamp) {
		return false
	}
	f.env.Log(ha.Entry{Level: ha.LevelInfo, Node: h.Node, Text: fmt.Sprintf("fencing: took the lock of node '%s' before it expired (proof: %s)", h.Node, by)})
	return true
}

// takeAgentLock takes the agent lock of a node if it is free or has expired. Before that, the
// written status must not call the node online any more, as the status of the last
// master may do: an LRM takes its lock back when it finds the lock taken and its node
// online.
func (f *fencer) takeAgentLock(h proof.Suspect) bool {
	if !f.term.MayBeDead(h, f.env.Monotonic()) || !f.file.retryFailedWrite() {
		return false
	}
	if f.file.nodes[h.Node] == ha.NodeOnline && f.file.write() != nil {
		return false // the write at the end of the round logs the error
	}
	return f.env.AgentLock(h.Node)
}

// needsOff reports whether a node is in state fence, here or in the written status, or is
// being switched off for a service that is not guarded.
func (f *fencer) needsOff(node string) bool {
	return f.file.status.NodeStatus[node] == ha.NodeFence || f.file.nodes[node] == ha.NodeFence || f.switching[node]
}

// publish adds to a status what the fence devices have done, and the promise for the slaves: by these
// timeouts this master is dead, or has stepped down. Its key is set even without them if the master uses
// promises or devices, which tells it apart from a master of the Perl stack.
func (f *fencer) publish(status *ha.ManagerStatus, own ha.Timeouts) {
	for node, record := range f.prover.devices.TakeRecords() {
		// This node may have made the record long ago, as a slave.
		if last := f.records[node]; last.By == record.By || last.Time <= record.Time || record.Step.UnderWay() {
			decide.Set(&f.records, node, record)
		}
	}
	maps.DeleteFunc(f.records, func(node string, _ ha.FenceRecord) bool { return status.NodeStatus[node] == "" })
	status.Fencing, status.Promise, status.Watchdog = f.records, 0, ha.Timeouts{}
	if status.Disarm != nil { // a disarmed master closes its watchdog
		return
	}
	if status.Promise, status.Watchdog = ha.PromiseKey(own), own; f.prover.Config().Mode.UsesDevices() {
		status.Promise = ha.LockLifetime
	}
	for _, lrm := range f.lrms {
		status.Promise = max(status.Promise, ha.PromiseKey(lrm.Promised()))
	}
}
