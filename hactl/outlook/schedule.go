package outlook

import (
	"fmt"
	"slices"

	"pveha/crm/fence"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// Times, in seconds.
const (
	// halfRound is the average time until a daemon's next round, and halfPause that until the next status of a
	// pve-ha-go LRM, which skips a write while nothing changes.
	halfRound = 5
	halfPause = 11
	// patience is how late a step may be before it counts as overdue.
	patience = 30
	// agentTime is what a fence agent typically takes.
	agentTime = 5
	// detectionTime is the least that corosync needs, with its defaults, to report the loss of a node.
	detectionTime = 6
)

const inAMoment = " in a moment"

// schedule is when the services of a lost node can be recovered.
type schedule struct {
	method      fence.Method
	at          ha.Epoch // 0 if the files do not show it
	withoutTime string   // what can be said in that case
	latest      ha.Epoch // 0 if there is no slower way
	latestIf    string
	began       ha.Epoch // when the master began to wait; 0 if unknown
}

func (s schedule) usesDevice() bool { return s.method == fence.ByDevice }

// lastSeen returns the time of the last status that a node has written, or 0.
func (c *cluster) lastSeen(node string) ha.Epoch {
	if node == c.Manager.MasterNode {
		return max(c.LRM(node).Timestamp, c.Manager.Timestamp)
	}
	return c.LRM(node).Timestamp
}

// hasMissedLoss reports whether this node has started since the loss of another, as after a blackout, and no master
// tells what it has seen. Only the lock can then be relied on, and its lifetime has begun anew.
func (c *cluster) hasMissedLoss(node string) bool {
	hasWitness := c.Manager.TracksProtection() && !c.isMasterLost()
	return !hasWitness && c.StoreStarted > c.lastSeen(node)
}

// failedAt returns when a node has probably failed, or else when the remaining nodes began to miss it.
func (c *cluster) failedAt(node string) ha.Epoch {
	switch {
	case c.hasMissedLoss(node):
		return c.StoreStarted + halfRound
	case node != c.Manager.MasterNode && c.Stack(node) == snapshot.GoStack:
		latestPossible := max(c.lastSeen(node), c.Epoch()-detectionTime)
		return min(c.lastSeen(node)+halfPause, latestPossible)
	}
	return c.lastSeen(node) + halfRound
}

// estimate falls back to the only method that needs no configuration.
func (c *cluster) estimate(node string) fence.Estimate {
	if c.model == nil || c.hasMissedLoss(node) {
		return fence.Estimate{Method: fence.ByLock, Seconds: ha.LockLifetime, Fallback: ha.LockLifetime}
	}
	return c.model.Estimate(node)
}

func (c *cluster) hasDevice(node string) bool { return c.model != nil && c.model.HasDevice(node) }

// schedule waits for the fencing of a node, and for the replacement of a lost master.
func (c *cluster) schedule(node string) schedule {
	plan := c.fencing(node)
	if !c.isMasterLost() {
		return plan
	}
	takeover := c.fencing(c.Manager.MasterNode)
	if takeover.at == 0 || takeover.at > plan.at {
		plan = takeover
	}
	return c.withSuccessor(plan, node)
}

// withSuccessor allows for the Perl stack, which needs the manager lock to expire, and only then begins its fence delay.
func (c *cluster) withSuccessor(plan schedule, node string) schedule {
	stacks := map[string]bool{}
	for other, online := range c.Online {
		stacks[c.Stack(other)] = stacks[c.Stack(other)] || online
	}
	byPerl := c.failedAt(c.Manager.MasterNode) + ha.LockLifetime
	if len(c.lost[node]) > 0 {
		byPerl = byPerl.Add(fence.LongDelay + halfRound)
	}
	goIsFirst := plan.method == fence.BySelfFencing || plan.usesDevice()
	switch {
	case plan.at == 0, !stacks[snapshot.PerlStack]:
	case !stacks[snapshot.GoStack]:
		plan = schedule{method: fence.ByLock, at: byPerl}
	case !goIsFirst:
		plan.latest, plan.latestIf = byPerl, "if a node with the Perl stack becomes the master"
	}
	return plan
}

// fencing returns when a node counts as off.
func (c *cluster) fencing(node string) schedule {
	lrm, now, seen := c.LRM(node), c.Epoch(), c.lastSeen(node)
	isGoMaster := c.Manager.TracksProtection() && !c.isMasterLost()
	published := c.publishedWait(node)
	e := c.estimate(node)
	switch {
	case !c.isMasterLost() && c.isFenced(node):
		return schedule{withoutTime: inAMoment}
	case published.Deadline != 0 && lrm.Farewell != "": // the master may not know that this status is the last one
		return schedule{method: fence.ByShutdown, at: published.Deadline - fence.RoundTime, began: published.Since}
	case isGoMaster && lrm.Farewell == ha.FarewellOff:
		return schedule{method: fence.ByShutdown, withoutTime: inAMoment}
	case isGoMaster && lrm.Farewell == ha.FarewellReboot:
		return schedule{method: fence.ByShutdown, at: seen.Add(fence.LongDelay) + halfRound, began: published.Since}
	case published.Deadline == 0 && (seen == 0 || seen > now+halfRound): // the clocks differ
		return schedule{method: e.Method, withoutTime: " within a few minutes"}
	case c.hasLatePerlMaster(node):
		return schedule{method: fence.ByLock, withoutTime: " within about a minute"}
	}
	plan := schedule{method: e.Method, at: c.withoutDevice(node, e, published), began: published.Since}
	if !c.Manager.TracksProtection() && !c.isMasterLost() {
		plan.began = (c.failedAt(node) + ha.LockLifetime).Add(fence.LongDelay) // it may have taken over that late
		plan.at += halfRound                                                   // a Perl master tries the lock only once in a round
	}
	switch byDevice := c.failedAt(node).Add(e.Seconds) + agentTime; {
	case e.Method == fence.ByBoth:
		plan.at = max(plan.at, byDevice)
	case !plan.usesDevice():
	case c.hasDeviceFailed(node) || e.Fallback != 0 && now > max(byDevice, plan.began)+patience:
		plan.method = fallbackMethod(e)
	case e.Fallback == 0:
		plan.at = byDevice
	default:
		plan.at, plan.latest, plan.latestIf = byDevice, plan.at, "if the fence device fails"
	}
	return plan
}

// fallbackMethod returns how a node is fenced if its devices fail.
func fallbackMethod(e fence.Estimate) fence.Method {
	if e.Fallback != 0 && e.Fallback < ha.LockLifetime {
		return fence.BySelfFencing
	}
	return fence.ByLock
}

// withoutDevice returns when a node is fenced by its watchdog or its lock. A master that works knows that best.
func (c *cluster) withoutDevice(node string, e fence.Estimate, published ha.Wait) ha.Epoch {
	if published.Deadline != 0 {
		return published.Deadline - fence.RoundTime
	}
	byLock := c.failedAt(node).Add(max(e.Fallback, ha.LockLifetime))
	if e.Fallback == 0 {
		return byLock
	}
	// The self-fencing timeout begins anew with each change of the membership.
	lastChange := c.failedAt(node)
	for other := range c.Online {
		if !c.IsOnline(other) {
			lastChange = max(lastChange, c.failedAt(other))
		}
	}
	return min(byLock, lastChange.Add(e.Fallback))
}

// publishedWait returns what a master that works has published about the fencing of a node, if anything.
func (c *cluster) publishedWait(node string) (found ha.Wait) {
	if c.isMasterLost() {
		return ha.Wait{}
	}
	for _, sid := range c.lost[node] {
		switch wait := c.Manager.WaitOf(sid); {
		case wait.For == ha.WaitFencing && wait.Deadline != 0:
			return wait
		case wait.For == ha.WaitConfirmation:
			found = wait
		}
	}
	return found
}

// isFenced reports whether the services of a node need only be placed.
func (c *cluster) isFenced(node string) bool {
	return c.Manager.Confirmed(node) || slices.ContainsFunc(c.lost[node], func(sid ha.SID) bool {
		return c.Service(sid).Status.State == ha.Recovery
	})
}

func (c *cluster) hasDeviceFailed(node string) bool {
	record := c.Manager.Fencing[node]
	return record.Time >= c.lastSeen(node) && (record.Step == ha.FenceFailed || record.Error != "")
}

// hasLatePerlMaster reports whether a Perl master has taken over after the loss of a node, and is still in its fence
// delay. No file shows when that delay began.
func (c *cluster) hasLatePerlMaster(node string) bool {
	isPerlMaster := !c.Manager.TracksProtection() && !c.isMasterLost()
	delayIsOver := c.Epoch() > c.failedAt(node).Add(fence.LongDelay)+patience
	return isPerlMaster && delayIsOver && c.Manager.NodeStatus[node] != ha.NodeFence
}

// awaited has what the cluster waits for with each method. The argument is the node.
var awaited = map[fence.Method]string{
	fence.BySelfFencing: "it is certain that the watchdog has reset %s",
	fence.ByLock:        "the lock of %s has expired",
	fence.ByDevice:      "the fence device has switched %s off",
	fence.ByBoth:        "the fence device has switched %s off, and its lock has expired",
	fence.ByShutdown:    "%s has had the time to come back",
}

// progress returns what the cluster is doing about a lost node.
func (c *cluster) progress(node string, plan schedule) (Step, string) {
	if c.isMasterLost() {
		condition := awaited[plan.method]
		if condition == "" {
			condition = awaited[fence.ByLock]
		}
		return Takeover, "another node becomes the master when " + fmt.Sprintf(condition, c.Manager.MasterNode)
	}
	record := c.Manager.Fencing[node]
	switch {
	case awaited[plan.method] == "" || plan.withoutTime == inAMoment:
		return Recovery, "the master is choosing other nodes"
	case plan.usesDevice() && record.Step.UnderWay():
		return Fencing, fmt.Sprintf("the fence device '%s' is %s", record.Device, record.Step)
	}
	text := "the master waits until " + fmt.Sprintf(awaited[plan.method], node)
	if c.hasDeviceFailed(node) {
		text = fmt.Sprintf("the fence device '%s' has failed, so %s", record.Device, text)
	}
	if c.Stack(c.Manager.MasterNode) == snapshot.PerlStack {
		text += "; it runs the Perl stack, so the time is an estimate from its timeouts"
	}
	return Fencing, text
}
