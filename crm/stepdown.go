package crm

import (
	"fmt"

	"pveha/crm/decide"
	"pveha/internal/ha"
)

// A master that cannot write can neither command an LRM nor fence a node. It therefore steps down
// after a while, so that another node can take over.

const (
	// maxWriteFailure is for how long a master tries to write, in seconds.
	maxWriteFailure = ha.LockLifetime + 3*masterRoundTime
	// abstention is for how long it then leaves the manager lock to others. It may have been
	// unable to release it.
	abstention = ha.LockLifetime + 2*masterRoundTime
)

// stepDownIfStuck ends the term of a master whose writes have failed for long.
func (c *CRM) stepDownIfStuck() {
	if c.manager == nil {
		return
	}
	failure, now := c.manager.file.failure, c.env.Monotonic()
	if failure.err == nil || now.Sub(failure.since) < maxWriteFailure {
		return
	}
	n := Notice{Master: c.env.NodeName(), Subject: "HA master cannot write", Type: decide.NoticeStatus}
	n.Text = fmt.Sprintf("the master on node '%s' could not write for %d seconds, so no node was fenced and no service moved. "+
		"It leaves the manager lock to another node - %v", n.Master, now.Sub(failure.since), failure.err)
	c.log(ha.LevelErr, n.Text)
	c.releaseLock()
	c.endTerm()
	c.enter(ha.CRMWaitForQuorum)
	if c.stepDownNotice == 0 || now.Sub(c.stepDownNotice) >= noticePause {
		c.stepDownNotice = now
		c.env.Announce(n)
	}
	c.abstainUntil = c.env.Monotonic() + abstention
}

// abstains reports whether this node has just given way as master.
func (c *CRM) abstains() bool { return c.env.Monotonic() < c.abstainUntil }

// handOverTime is for how long a defective master leaves a released lock to others, in seconds. It is short because
// they may all have the same defect, and a master that completes a part of each round is better than none.
const handOverTime = eventWait + standbyRoundTime

// StepDown ends the term of a master whose rounds keep failing, and reports whether this CRM was the master.
func (c *CRM) StepDown() bool {
	if c.isStandby() {
		return false
	}
	if c.manager != nil && c.manager.file.settlesIn() > 0 {
		c.env.Sleep(int64(c.manager.file.settlesIn()))
	}
	c.handOver()
	return true
}

func (c *CRM) handOver() {
	var pause ha.Seconds = abstention
	if c.withdrawTimeouts() && c.env.ReleaseManagerLock() {
		pause = handOverTime
	}
	c.endTerm()
	c.enter(ha.CRMWaitForQuorum)
	c.abstainUntil = c.env.Monotonic().Add(pause)
}

// DeclineSuccession keeps a CRM that crashes repeatedly from continuing the term of its previous process. The lock
// belongs to the node, so each new process would otherwise refresh it, and no other CRM could become master.
func (c *CRM) DeclineSuccession() { c.declineAt = c.env.Monotonic() + settleTime }

// declinesSuccession releases the lock of the previous process if that is due, and reports whether this round must
// leave the lock alone. If the process does not live long enough for that, the lock expires.
func (c *CRM) declinesSuccession() bool {
	if c.declineAt == 0 {
		return false
	}
	status, err := c.env.ReadManagerStatus()
	if err == nil && c.isAbandoned(status) {
		c.declineAt = 0
		c.abstainUntil = c.env.Monotonic() + abstention
		return true
	}
	wasMaster := err == nil && status.MasterNode == c.env.NodeName()
	if wasMaster && c.env.Monotonic() < c.declineAt {
		return true
	}
	c.declineAt = 0
	if wasMaster && c.takeLock() {
		c.log(ha.LevelWarning, "this CRM has crashed repeatedly, and leaves the manager lock to another node")
		c.handOver()
	}
	return wasMaster
}

// abandonedStatusAge is for how many seconds no status has been written if the processes of a CRM die too early to release the lock.
const abandonedStatusAge = ha.LockLifetime

// isAbandoned reports whether no master gets as far as writing its status. A CRM that crashes repeatedly must then let the lock
// expire, because even an attempt to release it begins with a refresh.
func (c *CRM) isAbandoned(status *ha.ManagerStatus) bool {
	return status.Timestamp != 0 && c.env.Now().Sub(status.Timestamp) >= abandonedStatusAge
}
