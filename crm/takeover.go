package crm

import (
	"slices"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// takeover connects a CRM that is not master to the fencing state machine, and executes its actions. Such a CRM
// fences a lost master, or the absent nodes that keep every CRM from becoming master.
type takeover struct {
	env     Env
	monitor *monitor
	record  history.Sink
	observe func() // samples the members and the locks
	lrms    lrmWatch

	target string // the node that this round has tried to fence; "" for none
	locked bool   // this node holds the takeover lock
	// step is the last recorded step of the fence devices. There is no manager status that would show it.
	step ha.FenceRecord
}

// replaceLostMaster takes the next step to get the manager lock from a lost master.
//
// Only the holder of the takeover lock may use a device, even to query it: each CRM that finds the node off would
// power it on again.
func (t *takeover) replaceLostMaster() {
	if !t.monitor.Watch.HasMaster() {
		return
	}
	master, method := t.findLostMaster()
	if method == "" {
		return
	}
	t.monitor.WakeAt(t.env.Monotonic() + fencingRoundTime)
	if !t.env.TakeoverLock() {
		return
	}
	t.locked = true
	t.observe() // the previous holder of that lock may have replaced the master
	current, currentMethod := t.findLostMaster()
	if currentMethod != method || current.Node != master.Node || current.Lock.Stamp != master.Lock.Stamp {
		return
	}
	t.target = master.Node
	master.Records = current.Records
	t.run(t.monitor.ReplaceMaster(master, method), func(action fence.Action) fence.Observation {
		o := t.execute(action)
		if action.Kind == fence.PowerOff {
			t.recordDeviceStep(action.Node)
		}
		return o
	})
}

// findLostMaster returns the master if it was lost with its lock, and the method that can fence it now, or "".
func (t *takeover) findLostMaster() (fence.Suspect, fence.Method) {
	status, err := t.env.ReadManagerStatus()
	if err != nil {
		return fence.Suspect{}, ""
	}
	t.lrms.update(status.MasterNode, t.monitor.Watch.Members())
	master, lost := t.monitor.SuspectMaster(status)
	if !lost {
		return master, ""
	}
	if t.monitor.CheckSelfFenced(master, t.env.Monotonic()) {
		return master, fence.BySelfFencing
	}
	lrm, err := t.env.ReadLRMStatus(master.Node)
	master.Active = err == nil && lrm.Mode == ha.ModeActive
	if t.monitor.CheckMasterDevices(master, status, t.env.Monotonic()) {
		return master, fence.ByDevice
	}
	return master, ""
}

func (t *takeover) recordDeviceStep(node string) {
	step := t.monitor.devices.PendingRecord(node)
	if step.Step != "" && step != t.step {
		t.step = step
		t.record.Record(history.Event{Kind: history.KindDevice, Node: node, Device: &step})
	}
}

// switchOffAwaited takes the next step to end a wait for absent nodes with their fence devices, one node at a time.
// It does nothing while the administrator has disarmed the stack, and so relies on no node being reset.
func (t *takeover) switchOffAwaited() {
	unverified := t.env.Unverified()
	for _, node := range slices.Concat(t.env.Awaited(), unverified) {
		if status, err := t.env.ReadManagerStatus(); err == nil && status.Disarm != nil && status.Cluster() == nil {
			return
		}
		t.run(t.monitor.PowerOffAbsent(node, slices.Contains(unverified, node)), t.execute)
		if t.target == node {
			return
		}
	}
}

func (t *takeover) run(attempt *fence.Attempt, execute func(fence.Action) fence.Observation) {
	verdict := t.monitor.run(attempt, execute)
	if verdict.Outcome == fence.Confirmed {
		t.record.Record(fencedEvent(history.KindTakeover, t.target, verdict.Method))
	}
}

// execute executes the actions that need the takeover lock.
func (t *takeover) execute(action fence.Action) (o fence.Observation) {
	switch action.Kind {
	case fence.TakeTakeoverLock:
		o.OK = t.env.TakeoverLock()
		if o.OK {
			t.target = action.Node
			t.locked = true
		}
	case fence.BreakManagerLock:
		o.OK = t.env.BreakManagerLock(action.Stamp)
	case fence.PublishOff:
		err := t.env.Confirm(action.Node, ha.Confirmation{By: "the fence device", Time: t.env.Now()})
		o.OK = err == nil
	case fence.Observe, fence.ReadMembership, fence.QueryPower, fence.PowerOff, fence.StopDevices:
		o = t.monitor.execute(action)
	case fence.CheckOffline, fence.CheckFresh, fence.ReadAgentLock, fence.Announce, fence.PublishOffline,
		fence.BreakAgentLock, fence.TakeAgentLock, fence.VoidReport, fence.Done:
		// Only a master does these.
	}
	return o
}

// end releases the takeover lock unless this round has used it. So a new master
// keeps it until it has written its first status.
func (t *takeover) end() {
	if t.locked && t.target == "" {
		t.env.ReleaseTakeoverLock()
		t.locked = false
	}
	t.target = ""
}
