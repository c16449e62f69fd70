package perlcrm

import (
	"errors"
	"fmt"

	"pveha/internal/ha"
)

// A master that cannot write decides nothing that anyone learns of, and no node is fenced. So it
// does nothing outside its status until a write has succeeded, and in the end gives way to another.

const (
	// maxUnwritten is for how long a master tries to write, in seconds. It outlasts the lock of
	// the configuration, if a node has died with it.
	maxUnwritten = ha.LockLifetime + 3*masterRoundTime
	// abstention is for how long it then leaves the manager lock to others. It may have been
	// unable to release it.
	abstention = ha.LockLifetime + 2*masterRoundTime
)

var errUnwritten = errors.New("the manager status cannot be written")

// writeFailure is a series of failed writes of a master, since it last wrote its status.
type writeFailure struct {
	err    error // the last one; nil: there is no series
	since  ha.Epoch
	status bool // a write of the status was among them
}

// writeFailed notes the error of a write, and returns it.
func (m *Manager) writeFailed(err error) error {
	if m.failure.err == nil {
		m.failure.since = m.env.Monotonic()
	}
	m.failure.err = err
	return err
}

// behind reports whether the last write of the status has failed.
func (m *Manager) behind() bool { return m.native() && m.failure.status }

// caughtUp reports whether the master may act on what it has decided. After a failed write it tries
// another, once in a round.
func (r *round) caughtUp() bool {
	if r.behind() && !r.retried {
		r.retried = true
		_ = r.writeStatus() // the write at the end of the round logs the error
	}
	return !r.behind()
}

// giveWayIfStuck ends the term of a master whose writes have failed for long.
func (c *CRM) giveWayIfStuck() {
	if c.manager == nil || !c.cfg.native() {
		return
	}
	failure, now := c.manager.failure, c.env.Monotonic()
	if failure.err == nil || now-failure.since < maxUnwritten {
		return
	}
	n := Notice{Master: c.env.NodeName(), Subject: "HA master cannot write", Type: noticeStatus}
	n.Text = fmt.Sprintf("the master on node '%s' could not write for %d seconds, so no node was fenced and no service moved. "+
		"It leaves the manager lock to another node - %v", n.Master, now-failure.since, failure.err)
	c.log(ha.LevelErr, n.Text)
	c.releaseLock()
	c.closeWatchdog()
	c.enter(ha.CRMWaitForQuorum)
	if c.abstainUntil == 0 || now-c.gaveWayNotice >= noticePause {
		c.gaveWayNotice = now
		c.env.Announce(n)
	}
	c.abstainUntil = c.env.Monotonic() + abstention
}

// abstains reports whether this node has just given way as master.
func (c *CRM) abstains() bool { return c.env.Monotonic() < c.abstainUntil }
