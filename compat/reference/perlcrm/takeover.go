package perlcrm

import (
	"fmt"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// If the lost node was the master, nothing is recovered before another CRM has the manager
// lock. So a slave proves the death of the master as the master proves that of other nodes,
// and breaks the lock. The takeover lock lets one slave at a time do that.

// takeover is the attempt of a slave to replace a lost master.
type takeover struct {
	master string // the one that this round has tried to replace; "" for none
	locked bool   // this node holds the takeover lock
	// step is the last step of the fence devices that was recorded. A slave writes no status that shows it.
	step    ha.FenceRecord
	retryAt ha.Epoch // see switchOffAwaited
}

// replaceLostMaster takes the next step to get the manager lock from a lost master.
func (c *CRM) replaceLostMaster() {
	if !c.prover.watch.Busy() {
		return
	}
	p := c.prover
	h, proof, _ := c.lostMaster()
	if proof == "" {
		return
	}
	p.wakeAt(c.env.Monotonic() + fencingRoundTime)
	if !c.env.TakeoverLock() {
		return
	}
	c.takeover.locked = true
	c.look() // the last holder of that lock may have replaced the master
	again, same, records := c.lostMaster()
	if same != proof || again.node != h.node || again.lock.Stamp != h.lock.Stamp {
		return
	}
	c.takeover.master = h.node
	if proof == fence.ByDevice {
		if !p.devicesDue(h, records) {
			return
		}
		if !p.devices.Begun(h.node) {
			p.devices.Begin(h.node, p.config, !h.active)
		}
		outcome := p.devices.Off(h.node)
		if step := p.devices.Untaken(h.node); step.Step != "" && step != c.takeover.step {
			c.takeover.step = step
			c.cfg.Record.Record(history.Event{Kind: history.KindDevice, Node: h.node, Device: &step})
		}
		if outcome != fence.Confirmed {
			return
		}
	}
	if c.mayBreakManagerLock(h.lock) && p.watch.StillCalm() && c.env.BreakManagerLock(h.lock.Stamp) {
		c.log(ha.LevelNotice, fmt.Sprintf("took the manager lock from lost master '%s' before it expired (proof: %s)", h.node, proof))
		c.cfg.recordProof(history.KindTakeover, h.node, proof)
	}
}

// switchOffAwaited takes the next step to end a wait for absent nodes with their fence devices. There is no
// master to do that, so the takeover lock lets one CRM at a time. A person who has disarmed the stack counts
// on no node being reset.
func (c *CRM) switchOffAwaited() {
	p := c.prover
	for _, node := range c.env.Awaited() {
		if status, err := c.env.ReadManagerStatus(); err == nil && status.Disarm != nil && status.Cluster() == nil {
			return
		}
		h := holder{node: node, plan: p.config.Plan(node, ha.Timeouts{})}
		if !p.reached(c.takeover.retryAt) || !p.devicesDue(h, nil) || !c.env.TakeoverLock() {
			continue
		}
		c.takeover.master, c.takeover.locked = node, true
		if !p.devices.Begun(node) {
			p.devices.Begin(node, p.config, false)
		}
		off := p.devices.Off(node) == fence.Confirmed
		by := ha.Confirmation{By: "the fence device", Time: c.env.Now()}
		if off && (h.plan.OffSuffices || p.devices.FoundOn(node)) && c.env.Confirm(node, by) == nil {
			c.cfg.recordProof(history.KindTakeover, node, fence.ByDevice)
		} else if off || p.devices.Spent(node) {
			c.takeover.retryAt = c.env.Monotonic() + deviceRetryPause
		}
		return
	}
}

// Limits for breaking the manager lock, in seconds.
const (
	// maxViewAge is how long the last refresh of the takeover lock may take. It takes a
	// millisecond, which may fall into the next whole second.
	maxViewAge = 1
	// expiryMargin is how long the lock must still last. It covers calls that are late, and
	// wall clocks that differ.
	expiryMargin = 10
)

// mayBreakManagerLock refreshes the takeover lock, and reports whether the lock of the dead
// master may be broken now.
//
// Any CRM takes an expired lock without the takeover lock. If it does so between the check of
// the stamp and the removal, this node removes the new master's lock, and there are two
// masters. So a lock that may expire soon is left alone. And the check counts only if the
// refresh was quick: this node has the messages up to when it began, and may lack later ones.
func (c *CRM) mayBreakManagerLock(lock fence.Sighting) bool {
	begin := c.env.Monotonic()
	if !c.env.TakeoverLock() {
		return false
	}
	now := c.env.Monotonic()
	return now-begin <= maxViewAge && now+expiryMargin <= lock.Expires
}

// lostMaster returns the master if it was lost with its lock, the proof to pursue now or "", and
// the records of its status. Only the holder of the takeover lock may ask a device: each CRM that
// finds the node off would switch it on again.
func (c *CRM) lostMaster() (holder, fence.Proof, map[string]ha.FenceRecord) {
	p := c.prover
	status, err := c.env.ReadManagerStatus()
	if err != nil {
		return holder{}, "", nil
	}
	h := holder{node: status.MasterNode, plan: p.config.Plan(status.MasterNode, status.Promised())}
	switch h.lock, h.lostWith = p.watch.ManagerLock(status); {
	case !h.lostWith:
		return h, "", nil
	case p.promiseRanOut(h):
		return h, fence.ByPromise, nil
	}
	lrm, err := c.env.ReadLRMStatus(h.node)
	h.active = err == nil && lrm.Mode == ha.ModeActive
	if h.plan.OffSuffices && fence.MasterNeedsOff(status) && (p.mayAsk(h, status.Fencing) || p.devicesDue(h, status.Fencing)) {
		return h, fence.ByDevice, status.Fencing
	}
	return h, "", nil
}

// endTakeover releases the takeover lock unless this round has used it. So a new master
// keeps it until it has written its first status.
func (c *CRM) endTakeover() {
	if c.takeover.locked && c.takeover.master == "" {
		c.env.ReleaseTakeoverLock()
		c.takeover.locked = false
	}
	c.takeover.master = ""
}

// promise returns what the status tells the slaves: by these timeouts this master is dead, or has
// stepped down. The key is set even without them if the master uses promises or devices, which
// tells it apart from a master of the Perl stack.
func (r *round) promise() (key ha.Epoch, own ha.Timeouts) {
	if !r.native() || r.status.Disarm != nil { // a disarmed master closes its watchdog
		return 0, own
	}
	own = r.lock.Promise()
	if key = ha.PromiseKey(own); r.prover.config.Mode.UsesDevices() {
		key = ha.LockLifetime
	}
	for _, l := range r.lrms {
		key = max(key, ha.PromiseKey(l.promise))
	}
	return key, own
}

// withdrawPromise removes the promise from the status, and reports whether it is gone. The
// lock must not be released before, because slaves would apply the promise to its next holder.
func (c *CRM) withdrawPromise() bool {
	if !c.cfg.native() {
		return true
	}
	status, err := c.env.ReadManagerStatus()
	if err != nil || status.Promise == 0 {
		return err == nil
	}
	status = status.Clone()
	status.Promise, status.Watchdog = 0, ha.Timeouts{}
	return c.lock.Confirm() && c.env.WriteManagerStatus(status) == nil
}

// releaseLock releases the manager lock. If that fails, the lock expires.
func (c *CRM) releaseLock() {
	if c.withdrawPromise() {
		c.env.ReleaseManagerLock()
	}
}
