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
	if failure.err == nil || now-failure.since < maxWriteFailure {
		return
	}
	n := Notice{Master: c.env.NodeName(), Subject: "HA master cannot write", Type: decide.NoticeStatus}
	n.Text = fmt.Sprintf("the master on node '%s' could not write for %d seconds, so no node was fenced and no service moved. "+
		"It leaves the manager lock to another node - %v", n.Master, now-failure.since, failure.err)
	c.log(ha.LevelErr, n.Text)
	c.releaseLock()
	c.closeWatchdog()
	c.enter(ha.CRMWaitForQuorum)
	if c.abstainUntil == 0 || now-c.stepDownNotice >= noticePause {
		c.stepDownNotice = now
		c.env.Announce(n)
	}
	c.abstainUntil = c.env.Monotonic() + abstention
}

// abstains reports whether this node has just given way as master.
func (c *CRM) abstains() bool { return c.env.Monotonic() < c.abstainUntil }
