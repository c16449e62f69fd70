package crm

import (
	"fmt"
	"slices"

	"pveha/crm/fence"
	"pveha/crm/proof"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// takeover is the attempt of a slave to replace a lost master.
//
// If the lost node was the master, nothing is recovered before another CRM has the manager
// lock. So a slave proves the death of the master as the master proves that of other nodes,
// and breaks the lock. The takeover lock lets one slave at a time do that.
type takeover struct {
	env    Env
	prover *prover
	record history.Sink
	look   func() // at the members and the locks

	master string // the one that this round has tried to replace; "" for none
	locked bool   // this node holds the takeover lock
	// step is the last step of the fence devices that was recorded. A slave writes no status that shows it.
	step    ha.FenceRecord
	retryAt ha.Epoch // see switchOffAwaited
}

// replaceLostMaster takes the next step to get the manager lock from a lost master.
func (t *takeover) replaceLostMaster() {
	p := t.prover
	if !p.Watch.HasMaster() {
		return
	}
	h, by := t.lostMaster()
	if by == "" {
		return
	}
	p.WakeAt(t.env.Monotonic() + fencingRoundTime)
	if !t.env.TakeoverLock() {
		return
	}
	t.locked = true
	t.look() // the last holder of that lock may have replaced the master
	again, same := t.lostMaster()
	if same != by || again.Node != h.Node || again.Lock.Stamp != h.Lock.Stamp {
		return
	}
	t.master, h.Records = h.Node, again.Records
	if by == fence.ByDevice && !t.switchOff(h) {
		return
	}
	began := t.env.Monotonic()
	if t.env.TakeoverLock() && proof.MayBreakManagerLock(h.Lock, began, t.env.Monotonic()) && p.stillCalm() && t.env.BreakManagerLock(h.Lock.Stamp) {
		t.env.Log(ha.Entry{Level: ha.LevelNotice, Text: fmt.Sprintf("took the manager lock from lost master '%s' before it expired (proof: %s)", h.Node, by)})
		t.record.Record(proofEvent(history.KindTakeover, h.Node, by))
	}
}

// switchOff takes the next step with the devices of the master, and reports whether they confirm that it is off.
func (t *takeover) switchOff(h proof.Suspect) bool {
	if !t.prover.devicesDue(h) {
		return false
	}
	outcome := t.prover.switchOff(h.Node, !h.Active)
	if step := t.prover.devices.PendingRecord(h.Node); step.Step != "" && step != t.step {
		t.step = step
		t.record.Record(history.Event{Kind: history.KindDevice, Node: h.Node, Device: &step})
	}
	return outcome == fence.Confirmed
}

// lostMaster returns the master if it was lost with its lock, and the proof to pursue now or "". Only the
// holder of the takeover lock may ask a device: each CRM that finds the node off would switch it on again.
func (t *takeover) lostMaster() (proof.Suspect, fence.Method) {
	p := t.prover
	status, err := t.env.ReadManagerStatus()
	if err != nil {
		return proof.Suspect{}, ""
	}
	h, lost := p.SuspectMaster(status)
	switch {
	case !lost:
		return h, ""
	case p.CheckSelfFenced(h, t.env.Monotonic()):
		return h, fence.BySelfFencing
	}
	lrm, err := t.env.ReadLRMStatus(h.Node)
	h.Active = err == nil && lrm.Mode == ha.ModeActive
	if h.Plan.OffSuffices && fence.MasterNeedsOff(status) && (p.MayAsk(h, t.env.Monotonic()) || p.devicesDue(h)) {
		return h, fence.ByDevice
	}
	return h, ""
}

// switchOffAwaited takes the next step to end a wait for absent nodes with their fence devices. There is no
// master to do that, so the takeover lock lets one CRM at a time. A person who has disarmed the stack counts
// on no node being reset.
func (t *takeover) switchOffAwaited() {
	p := t.prover
	unverified := t.env.Unverified()
	for _, node := range slices.Concat(t.env.Awaited(), unverified) {
		if status, err := t.env.ReadManagerStatus(); err == nil && status.Disarm != nil && status.Cluster() == nil {
			return
		}
		h := proof.Suspect{Node: node, Plan: p.Config().Plan(node, ha.Timeouts{}), LostBeforeBoot: slices.Contains(unverified, node)}
		if !p.Reached(t.retryAt, t.env.Monotonic()) || !p.devicesDue(h) || !t.env.TakeoverLock() {
			continue
		}
		t.master, t.locked = node, true
		off := p.switchOff(node, h.LostBeforeBoot) == fence.Confirmed
		by := ha.Confirmation{By: "the fence device", Time: t.env.Now()}
		if off && (h.Plan.OffSuffices || p.devices.FoundOn(node)) && t.env.Confirm(node, by) == nil {
			t.record.Record(proofEvent(history.KindTakeover, node, fence.ByDevice))
		} else if off || p.devices.Exhausted(node) {
			t.retryAt = t.env.Monotonic() + proof.DeviceRetryPause
		}
		return
	}
}

// end releases the takeover lock unless this round has used it. So a new master
// keeps it until it has written its first status.
func (t *takeover) end() {
	if t.locked && t.master == "" {
		t.env.ReleaseTakeoverLock()
		t.locked = false
	}
	t.master = ""
}
