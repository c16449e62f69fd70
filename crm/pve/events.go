package pve

import (
	"context"
	"regexp"

	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/node"
)

// Run wakes the daemon when something has changed that a round of the CRM depends on, until
// the context ends. Meanwhile it checks the fence devices. It leaves nothing running.
//
// A status that was only written again, with another timestamp or imbalance, is no event:
// otherwise each round of one daemon would start one in all others. The same goes for the
// manager status, which the CRM writes itself.
func (c *CRM) Run(ctx context.Context) {
	var monitor supervise.Group
	defer monitor.Wait()
	monitor.Go(supervise.Devices, func() { c.monitorDevices(ctx) })
	statuses := c.StatusFilter()
	var places store.Guests
	c.Watch(ctx, store.WatchConfig{Nodes: c.watchedNodes, Awaits: c.awaitedLock}, nil, func(e store.Event) bool {
		switch e.Change {
		case store.MountLost:
			return false
		case store.MountBack, store.QuorumChanged, store.MembersChanged:
			return true
		case store.GuestsChanged:
			guests, err := c.Files.Guests(ctx)
			if err == nil && node.SamePlaces(places, guests) {
				return false // only the configuration of a guest has changed
			}
			places = guests
			return true
		case store.FileChanged:
		}
		switch e.File {
		case store.CommandsFile:
			queue, err := c.Read(e.File)
			return err != nil || len(queue) > 0
		case store.LockPath(store.ManagerLock), store.ResourcesFile, store.RulesFile, store.GroupsFile, store.DatacenterFile:
			return true
		}
		return isLRMStatus.MatchString(e.File) && statuses.Update(e.File)
	})
}

var isLRMStatus = regexp.MustCompile(`^nodes/[^/]+/lrm_status$`)

// awaitedLock returns the manager lock while another node holds it. A standby CRM waits for
// nothing else.
func (c *CRM) awaitedLock() string {
	if !c.manager.Kept() {
		return ""
	}
	return store.LockPath(store.ManagerLock)
}

// watchedNodes returns the nodes whose LRM status is watched: all for the master, none for
// a standby CRM.
func (c *CRM) watchedNodes() []string {
	if !c.manager.Held() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members
}
