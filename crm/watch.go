package crm

import (
	"maps"
	"slices"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// maxSeenGap is the longest time between two updates of seen, in seconds. It is enough
// for a round in which a call hangs while corosync forms a new membership. After a
// longer pause of the process, a node may have been away without notice.
const maxSeenGap = 30

// The interval between two samples of the membership while the CRM sleeps, in seconds. A fencing is
// delayed by at most this much.
const (
	sampleInterval       = 2
	deviceSampleInterval = 1 // if the cluster uses fence devices
)

// watchNodes notes at the start of a round which nodes are online. Without quorum this node
// cannot know, and forgets what it had seen.
func (c *CRM) watchNodes() {
	if members, _ := c.observeNodes(); members != nil {
		c.returnLocks(members)
	}
}

// observeNodes updates what was seen of nodes and locks. It returns the members, or nil if they are
// not known, and whether they have changed.
func (c *CRM) observeNodes() (members map[string]nodestate.Member, changed bool) {
	now := c.env.Monotonic()
	if now.Sub(c.seenUpdated) > maxSeenGap {
		c.forgetNodes()
	}
	// If pmxcfs hangs, only the first call may wait for it: the master needs the time to
	// step down before its watchdog expires.
	var err error
	if c.refreshed {
		members, err = c.env.Members()
	}
	c.monitor.guard.Observe(members)
	if !c.refreshed || err != nil || !c.env.Quorate() {
		c.forgetNodes()
		c.monitor.saved.withdraw()
		return nil, false
	}
	c.seen.DiscountPause(c.seenUpdated, now)
	c.seen.Update(members, now)
	c.seenUpdated = now
	return members, c.monitor.observe(members, c.seen)
}

// guardDevices settles the recorded power-offs, and determines which fence devices this round may use.
func (c *CRM) guardDevices() {
	guard := c.monitor.guard
	switch {
	case len(c.seen) == 0:
		guard.Settle(fence.Inquorate)
	case c.state == ha.CRMMaster:
		guard.Settle(fence.Master)
	default:
		guard.Settle(fence.Standby)
	}
	c.monitor.Restrict(guard)
}

func (c *CRM) forgetNodes() {
	clear(c.seen)
	c.monitor.Watch.Forget()
	c.monitor.haltDevices("")
}

// sleepUntil ends a round. It waits for a deadline, an event, or the moment at which a fencing can
// proceed. Meanwhile it samples the members and locks, and the master refreshes its own lock.
func (c *CRM) sleepUntil(end ha.Instant) {
	c.monitor.powerOnFencedNodes(func(node string) bool {
		if node == c.takeover.target {
			return true
		}
		return c.manager != nil && c.manager.fencer.needsOff(node)
	})
	c.takeover.end()
	end = c.monitor.TakeDeadline(end)
	sleep, interval := c.env.SleepUntil, ha.Seconds(sampleInterval)
	if c.state == ha.CRMMaster {
		sleep = c.lock.SleepUntil
	}
	if c.monitor.Config().Mode.UsesDevices() {
		interval = deviceSampleInterval
	}
	for next := c.env.Monotonic().Add(interval); next < end && c.monitor.Watch.HasMaster(); next = max(next, c.env.Monotonic()).Add(interval) {
		if woken := sleep(next); woken {
			return
		}
		if _, changed := c.observeNodes(); changed {
			return
		}
	}
	sleep(end)
}

// returnLocks releases the agent locks that this node took to fence nodes which are
// members again. Without its lock, the LRM there cannot protect the guests that move
// to it.
//
// An earlier process of this node may have taken a lock. So each node is handled once
// after it joined, after the CRM started, and after its lock was taken, since it may
// have joined before. The status is written first: it tells the returning LRM where its
// services are now. Stale files may show a lock as taken here that its node has long had back.
func (c *CRM) returnLocks(members map[string]nodestate.Member) {
	for _, node := range slices.Sorted(maps.Keys(members)) {
		switch {
		case node == c.env.NodeName():
		case !members[node].Online, c.manager != nil && c.manager.file.locked[node]:
			delete(c.returned, node)
		case !c.returned[node] && c.env.EnsureCurrent():
			c.returned[node] = c.env.ReturnAgentLock(node)
		}
	}
}
