package pve

import (
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node"
)

// ManagerLock takes the manager lock or refreshes it.
func (c *CRM) ManagerLock() bool {
	got := c.manager.Take()
	if !got {
		c.unconfirmed = unconfirmed{}
	}
	return got
}

// ReleaseManagerLock gives the manager lock back if this node holds it.
func (c *CRM) ReleaseManagerLock() bool {
	c.unconfirmed = unconfirmed{}
	return c.manager.Release()
}

// ManagerLockKept reports whether another node is known to hold the manager lock and to
// refresh it. Run wakes the daemon when that node gives the lock back.
func (c *CRM) ManagerLockKept() bool { return c.manager.Kept() }

// AgentLock takes the agent lock of a node.
func (c *CRM) AgentLock(node string) bool { return c.agent(node).Take() }

// ReturnAgentLock gives the agent lock of another node back if any process of this node
// holds it.
func (c *CRM) ReturnAgentLock(node string) bool {
	returned, done := c.agent(node).Return()
	if returned {
		c.Logf(ha.LevelInfo, "node '%s' is back, released lock '%s'", node, store.AgentLock(node))
	}
	return done
}

// AgentLockStamp returns the stamp of a node's agent lock.
func (c *CRM) AgentLockStamp(node string) (ha.Epoch, error) { return c.agent(node).Stamp() }

// ManagerLockStamp is the same for the manager lock.
func (c *CRM) ManagerLockStamp() (ha.Epoch, error) { return c.manager.Stamp() }

// BreakAgentLock takes the agent lock of a dead node, if it still has this stamp.
func (c *CRM) BreakAgentLock(node string, stamp ha.Epoch) bool { return c.agent(node).Break(stamp) }

// BreakManagerLock takes the manager lock of a dead master, if it still has this stamp.
func (c *CRM) BreakManagerLock(stamp ha.Epoch) bool { return c.manager.Break(stamp) }

// TakeoverLock takes or refreshes the lock for replacing a lost master.
func (c *CRM) TakeoverLock() bool { return c.takeover.Take() }

// ReleaseTakeoverLock gives that lock back if this process holds it.
func (c *CRM) ReleaseTakeoverLock() { c.takeover.Release() }

// agent returns the agent lock of a node.
func (c *CRM) agent(name string) *node.Lock {
	if c.agents[name] == nil {
		c.agents[name] = c.Lock(store.AgentLock(name), false)
	}
	return c.agents[name]
}
