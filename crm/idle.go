package crm

import (
	"errors"
	"fmt"

	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// checkEligibility returns the manager status, and whether this node may be master. It needs
// quorum, a consistent view of the cluster and a readable status.
func (c *CRM) checkEligibility() (*ha.ManagerStatus, bool) {
	ms, err := gather.Status(c.env)
	if err != nil {
		c.logStatusError(err)
		return nil, false
	}
	c.statusError = ""
	if !c.env.Quorate() || !c.refreshed {
		return nil, false
	}
	fenced := func(node string) bool {
		return ha.CountFencedServices(ms.ServiceStatus, node) > 0 || ms.NodeStatus[node] == ha.NodeFence
	}
	if !fenced(c.env.NodeName()) {
		return ms, true
	}
	// This node's watchdog may be about to expire, so it becomes master only if no other node can.
	// It then completes its own fencing: if it is still alive after the self-fencing timeout, no
	// protected guest runs here.
	for node, m := range c.monitor.Watch.Members() {
		if m.Online && !fenced(node) {
			return nil, false
		}
	}
	return ms, true
}

// logStatusError logs why the manager status cannot be read. For a corrupt file, which
// an administrator has to restore, it does so only once.
func (c *CRM) logStatusError(err error) {
	text := fmt.Sprintf("could not read manager status: %v", err)
	var file *ha.StatusError
	if !errors.As(err, &file) {
		c.logRepeated(ha.LevelErr, text)
		return
	}
	if text != c.statusError {
		c.log(ha.LevelErr, text+" - this node does not become master until the file is restored, or removed while all nodes are online")
	}
	c.statusError = text
}

// configured reports whether any service is configured.
func (c *CRM) configured() (bool, error) {
	services, _, err := c.env.Services()
	if err != nil {
		c.logRepeated(ha.LevelErr, fmt.Sprintf("could not read service config: %v", err))
		return false, err
	}
	return len(services) > 0, nil
}

// hasWork reports whether the cluster needs a master and this node may be it.
func (c *CRM) hasWork() bool {
	ms, ok := c.checkEligibility()
	if !ok {
		return false
	}
	some, err := c.configured()
	if err != nil {
		return false
	}
	if some {
		return true
	}
	if master := ms.MasterNode; master != "" && master != c.env.NodeName() &&
		ms.NodeStatus[master] == ha.NodeOnline {
		return false // the other master handles what is left
	}
	return c.leftover(ms)
}

// leftover reports whether a cluster without a configured service still needs a master.
func (c *CRM) leftover(ms *ha.ManagerStatus) bool {
	for node, state := range ms.NodeStatus {
		isOver := !ms.NodeRequest[node].Maintenance || nodestate.IsDeleted(c.monitor.Watch.Members(), node)
		if state == ha.NodeMaintenance && isOver {
			return true // it has to leave that state
		}
	}
	if pending, err := c.env.CommandsPending(); err == nil && pending {
		return true
	}
	return len(ms.ServiceStatus) > 0 || ms.Disarm != nil
}

// mayIdle reports whether a master has nothing to do.
func (c *CRM) mayIdle() bool {
	ms, ok := c.checkEligibility()
	if !ok || ms.Disarm != nil || len(ms.ServiceStatus) > 0 {
		return false // a disarmed stack waits for arm-ha
	}
	some, err := c.configured()
	return err == nil && !some
}
