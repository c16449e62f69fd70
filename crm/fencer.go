package crm

import (
	"maps"
	"slices"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// fencer connects a master to the fencing state machine of package fence, and executes its actions.
type fencer struct {
	env     Env
	term    *fence.Term
	monitor *monitor
	file    *statusFile
	record  history.Sink
	stalled stalledMembers

	records  map[string]ha.FenceRecord // what the fence devices have done, by node
	returned map[string]bool           // shared with the CRM, see CRM.returned

	in    *decide.Inputs  // of this round
	began ha.Instant      // when this round began
	down  map[string]bool // see [fence.Cluster.Down]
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

// beginRound adds what fencing knows to the inputs of a round.
func (f *fencer) beginRound(in *decide.Inputs) {
	f.in = in
	in.SplitBrainRisk = f.term.BeginRound(in.Nodes.Members)
	f.down = nil
	for node := range in.Status.NodeStatus { // it includes nodes that were deleted from the cluster
		if !in.Nodes.Members[node].Online && f.env.IsDown(node) {
			lazymap.Set(&f.down, node, true)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(in.Nodes.Members)) {
		if in.Nodes.Members[node].Online {
			continue
		}
		if c, stands := f.env.StandingConfirmation(node); stands {
			lazymap.Set(&in.Confirmed, node, c)
		}
	}
	for node, state := range in.Status.NodeStatus {
		if state == ha.NodeFence && !f.monitor.devices.WasOrderedOff(node) {
			lazymap.Set(&in.Withdrawable, node, true)
		}
	}
	f.stalled.update(in)
	in.Revived = f.term.Revived(f.cluster(in.Status), f.env.Monotonic())
}

// readClaims fills in [decide.Inputs.Unprotected]. A claim of another node than the service's is left to
// the LRM that would start the guest.
func (f *fencer) readClaims(in *decide.Inputs) error {
	claims, err := f.env.CollectClaims()
	for _, claim := range claims {
		if s := in.Status.ServiceStatus[claim.SID]; claim.Unprotected && s != nil && s.Node == claim.Node {
			lazymap.Set(&in.Unprotected, claim.SID, true)
		}
	}
	return err
}

func (f *fencer) cluster(status *ha.ManagerStatus) fence.Cluster {
	return fence.Cluster{Status: status, Nodes: f.in.Nodes, Services: f.in.Services, Records: f.records, Down: f.down}
}

func (f *fencer) checkLost(node string, status *ha.ManagerStatus) bool {
	return f.term.CheckLost(f.cluster(status), node, f.env.Monotonic()) && f.stillOffline(node, status)
}

// stillOffline reads the members again if the round was delayed. It must not begin to fence a node that has
// rejoined in the meantime, because that node would then reset itself.
func (f *fencer) stillOffline(node string, status *ha.ManagerStatus) bool {
	if f.env.Monotonic() == f.began || status.NodeStatus[node] == ha.NodeFence {
		return true
	}
	members, err := f.env.Members()
	return err != nil || !members[node].Online
}

// serve runs the state machine for one request of a plan.
func (f *fencer) serve(request fence.Request) fence.Outcome {
	attempt := f.term.Start(request, f.cluster(f.file.status), f.env.Monotonic())
	verdict := f.monitor.run(attempt, f.execute)
	if request.Goal == fence.GoalAgentLock && verdict.Outcome == fence.Confirmed {
		f.record.Record(fencedEvent(history.KindFence, request.Node, verdict.Method))
		f.file.locked[request.Node] = true
		delete(f.returned, request.Node)
	}
	return verdict.Outcome
}

// execute executes the actions that only a master may take.
func (f *fencer) execute(action fence.Action) (o fence.Observation) {
	node := action.Node
	switch action.Kind {
	case fence.CheckOffline:
		o.OK = f.stillOffline(node, f.file.status)
	case fence.CheckFresh:
		o.OK = f.env.EnsureFresh(node, f.in.Nodes.LRMs[node])
	case fence.ReadAgentLock:
		stamp, err := f.env.AgentLockStamp(node)
		o = fence.Observation{OK: err == nil, Stamp: stamp}
	case fence.Announce:
		f.addFirstWaits()
		o.OK = f.file.announce()
	case fence.PublishOffline:
		f.addFirstWaits()
		o.OK = f.file.publishOffline(node)
	case fence.BreakAgentLock:
		o.OK = f.env.BreakAgentLock(node, action.Stamp)
	case fence.TakeAgentLock:
		o.OK = f.env.AgentLock(node)
	case fence.VoidReport:
		f.env.VoidReport(node)
	case fence.Observe, fence.ReadMembership, fence.QueryPower, fence.PowerOff, fence.StopDevices:
		o = f.monitor.execute(action)
	case fence.TakeTakeoverLock, fence.BreakManagerLock, fence.PublishOff, fence.Done:
		// Only a takeover does these.
	}
	return o
}

// needsOff reports whether a node is in state fence, here or in the written status, or is
// being switched off for a service that is not protected.
func (f *fencer) needsOff(node string) bool {
	return f.file.status.NodeStatus[node] == ha.NodeFence || f.file.nodes[node] == ha.NodeFence || f.term.PoweringOff(node)
}

// publish adds the progress of the fence devices to a status, and the master's own self-fencing
// timeouts. Standby CRMs rely on them: after that time, this master has been reset or has stepped
// down. If the master uses self-fencing timeouts or devices, the key is set even when it has no
// timeouts itself, which distinguishes it from a Perl master.
func (f *fencer) publish(status *ha.ManagerStatus, own ha.Timeouts) {
	for node, record := range f.monitor.devices.TakeRecords() {
		// This node may have made the record long ago, as a standby CRM.
		if last := f.records[node]; last.By == record.By || last.Time <= record.Time || record.Step.UnderWay() {
			lazymap.Set(&f.records, node, record)
		}
	}
	maps.DeleteFunc(f.records, func(node string, _ ha.FenceRecord) bool { return status.NodeStatus[node] == "" })
	status.Fencing, status.Promise, status.Watchdog = f.records, 0, ha.Timeouts{}
	if status.Disarm != nil { // a disarmed master closes its watchdog
		return
	}
	status.Promise = ha.LegacyTimeoutKey(own)
	status.Watchdog = own
	if f.monitor.Config().Mode.UsesDevices() {
		status.Promise = ha.LockLifetime
	}
	for _, lrm := range f.in.Nodes.Read() {
		status.Promise = max(status.Promise, ha.LegacyTimeoutKey(lrm.PublishedTimeouts()))
	}
}
