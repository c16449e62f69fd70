package crm

import (
	"maps"
	"slices"

	"pveha/crm/decide"
	"pveha/internal/ha"
)

// When all nodes are shut down together, quorum often ends while the master's node is still stopping its guests. The
// master could then not release its lock. If its node stayed off, the others would have no master for two minutes after
// their boot. So no CRM holds the lock while all members are shutting down.

// shutdownStatusAge is for how many seconds the status of the local LRM shows that its node is shutting down. It limits
// the time without a master if no LRM replaces that status after the next boot.
const shutdownStatusAge = 30

// allMembersShutDown reports whether every LRM is stopping its guests for a shutdown that needs no master.
func (c *CRM) allMembersShutDown() bool {
	if !c.refreshed {
		return false
	}
	own, err := c.env.ReadLRMStatus(c.env.NodeName())
	if err != nil || own.Mode != ha.ModeShutdown {
		return false
	}
	if age := c.env.Now().Sub(own.Timestamp); age < 0 || age > shutdownStatusAge {
		return false
	}
	members := c.monitor.Watch.Members()
	for _, node := range slices.Sorted(maps.Keys(members)) {
		if !members[node].Online {
			continue
		}
		if lrm, err := c.env.ReadLRMStatus(node); err != nil || lrm.Mode != ha.ModeShutdown {
			return false
		}
	}
	status, err := c.env.ReadManagerStatus()
	return err == nil && !hasUnfinishedWork(status)
}

// hasUnfinishedWork reports whether a move, a fencing, a disarm or "cluster shutdown" is in progress.
func hasUnfinishedWork(status *ha.ManagerStatus) bool {
	for _, s := range status.ServiceStatus {
		if s.State.DefersDisarm() {
			return true
		}
	}
	return status.Disarm != nil || status.Cluster() != nil
}

// isReadyForPowerOff reports whether "cluster shutdown" has disarmed HA, and no member has the Perl stack. Quorum is then
// about to end, so a master that is stopped does not wait for settleTime, which only a Perl successor needs.
func isReadyForPowerOff(in *decide.Inputs) bool {
	if !in.Status.Cluster().GoingDown() || in.Status.Disarm == nil {
		return false
	}
	for node, member := range in.Nodes.Members {
		if member.Online && !in.Nodes.LRMs[node].ListsGuests() {
			return false
		}
	}
	return true
}

// resignForShutdown ends the term of a master when all members are shutting down.
func (c *CRM) resignForShutdown() {
	if c.manager == nil || !c.manager.shutsDown || c.manager.file.settlesIn() > 0 || !c.allMembersShutDown() {
		return
	}
	c.log(ha.LevelInfo, "all online nodes are shutting down")
	c.resign()
	c.enter(ha.CRMWaitForQuorum)
}
