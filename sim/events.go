package sim

import (
	"reflect"
	"strings"

	"pveha/internal/ha"
)

// FileDaemons is the file of a scenario that says when the daemons run. With the word [ByEvents] they
// do as on a node: a full round every ten seconds, and another as soon as something happens that they
// depend on. Without the file they take turns, as in the Perl stack's simulator and in the recordings
// of release 0.9.0.
const (
	FileDaemons = "daemons"
	ByEvents    = "events"
)

// fullRoundTime is the time between the rounds in which all daemons run, in seconds.
const fullRoundTime = 10

func (p *parser) daemons() error {
	if raw, ok := p.files[FileDaemons]; ok {
		p.check(FileDaemons, oneOf("its content", strings.TrimSpace(string(raw)), ByEvents))
		p.s.byEvents, p.s.extended = true, true
	}
	return nil
}

// eventRound runs the daemons that were woken, or all if a full round is due. It takes one second, so
// that the time of a command says whether it came before or after it.
func (c *Cluster) eventRound() error {
	if c.full = c.now >= c.nextFull; c.full {
		c.nextFull = c.now + fullRoundTime
		c.wake(daemonCRM, daemonLRM)
	}
	for _, name := range c.names {
		if n := c.nodes[name]; n.crmEnv.woken {
			n.crmEnv.woken = false
			if err := c.roundCRM(n, false); err != nil {
				return err
			}
		}
	}
	for _, name := range c.names {
		if n := c.nodes[name]; n.lrmEnv.woken || n.workEnds(c.nextFull) <= c.now {
			n.lrmEnv.woken = false
			if err := c.roundLRM(n, false); err != nil {
				return err
			}
		}
	}
	c.checkWatchdogs(watchdogTimeout)
	if c.full {
		c.countSkips()
	}
	c.now++
	c.nextEvent = c.nextFull
	for _, n := range c.nodes {
		c.wakeByClock(n)
		if n.crm != nil && n.crmEnv.woken || n.lrm != nil && n.lrmEnv.woken {
			c.nextEvent = c.now
		}
		c.nextEvent = n.workEnds(c.nextEvent)
	}
	return nil
}

// wakeByClock wakes the daemons of a node that would not sleep until their next full round: an LRM with a
// guest that waits or has its pause, and the master while the whole cluster goes down or up.
func (c *Cluster) wakeByClock(n *node) {
	if status := c.cfs.lrms[n.name]; status != nil && len(status.Order) > 0 {
		n.lrmEnv.woken = true
	}
	if cluster := c.cfs.manager.Cluster(); cluster != nil && cluster.Phase != ha.ClusterOff && c.cfs.manager.MasterNode == n.name {
		n.crmEnv.woken = true
	}
}

// workEnds returns when the next worker of a node ends that its LRM has not seen end, at most limit.
func (n *node) workEnds(limit ha.Epoch) ha.Epoch {
	for _, w := range n.workers {
		if n.lrm != nil && w.until > n.lrmEnv.ran {
			limit = min(limit, w.until)
		}
	}
	return limit
}

// wake makes these daemons of all nodes run in the next round, or in this one if their turn is to come.
func (c *Cluster) wake(daemons ...string) {
	for _, n := range c.nodes {
		for _, daemon := range daemons {
			if daemon == daemonCRM {
				n.crmEnv.woken = true
			} else {
				n.lrmEnv.woken = true
			}
		}
	}
}

// tellLRMs wakes the LRMs for a manager status that was not only written again.
func (c *Cluster) tellLRMs(before *ha.ManagerStatus) {
	if !c.scenario.byEvents {
		return
	}
	was, is := *before, *c.cfs.manager
	was.Timestamp, was.Imbalance = is.Timestamp, is.Imbalance
	if !reflect.DeepEqual(was, is) {
		c.wake(daemonLRM)
	}
}

// tellOfLRM wakes the master for the status of an LRM that was not only written again, and the LRMs
// that wait to send a guest to its node.
func (c *Cluster) tellOfLRM(node string, before, after *ha.LRMStatus) {
	master := c.nodes[c.cfs.manager.MasterNode]
	if !c.scenario.byEvents || master == nil {
		return
	}
	var was ha.LRMStatus
	if before != nil {
		was = *before
	}
	if was.Timestamp = after.Timestamp; reflect.DeepEqual(&was, after.Clone()) {
		return
	}
	master.crmEnv.woken = true
	for _, s := range c.cfs.manager.ServiceStatus {
		if s != nil && s.Target == node && c.nodes[s.Node] != nil {
			c.nodes[s.Node].lrmEnv.woken = true
		}
	}
}
