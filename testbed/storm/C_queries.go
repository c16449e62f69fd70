package storm

import (
	"cmp"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/cfsemu"
)

// quorate returns a node with quorum, or nil.
func (c *Cluster) quorate() *node {
	for _, n := range c.nodes {
		if n.emu.Member() {
			return n
		}
	}
	return nil
}

// master returns the node that wrote the manager status last, or nil.
func (c *Cluster) master() *node {
	if c.observer.Status() == nil {
		return nil
	}
	return c.byName[c.observer.Status().MasterNode]
}

// hasPerlCRM reports whether any node runs the CRM of the Perl stack.
func (c *Cluster) hasPerlCRM() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.stacks[nameCRM] == Perl })
}

// runsOn returns the nodes on which a guest runs.
func (c *Cluster) runsOn(sid ha.SID) []string {
	var nodes []string
	for _, n := range c.nodes {
		if n.guests[sid] != nil {
			nodes = append(nodes, n.name)
		}
	}
	return nodes
}

// filesOn returns the nodes that have a guest's configuration.
func (c *Cluster) filesOn(sid ha.SID) []string {
	var nodes []string
	onlooker := c.quorate()
	if onlooker == nil {
		return nil
	}
	for _, n := range c.nodes {
		folder := map[string]string{"vm": "qemu-server", "ct": "lxc"}[sid.Type()]
		if _, err := onlooker.emu.IPC().Config("nodes/" + n.name + "/" + folder + "/" + sid.Name() + ".conf"); err == nil {
			nodes = append(nodes, n.name)
		}
	}
	return nodes
}

// view returns the manager status as a node reads it, or nil.
func (n *node) view() *ha.ManagerStatus {
	if n.emu.State() != cfsemu.StateRunning { // a call would wait
		return nil
	}
	text, err := n.emu.IPC().Config(store.ManagerStatusFile)
	if err != nil {
		return nil
	}
	return n.c.records.parse(text)
}

// has reports whether a node sees a file.
func (n *node) has(name string) bool {
	_, err := n.emu.IPC().Config(name)
	return err == nil
}

// fenceConfig returns the fencing configuration of the history.
func (c *Cluster) fenceConfig() fence.Config {
	text := func(name string) []byte {
		data, _ := c.nodes[0].emu.IPC().Config(name) // it may be missing
		return data
	}
	datacenter, _ := hacfg.ParseDatacenter(store.DatacenterFile, text(store.DatacenterFile))
	config := fence.Config{Mode: cmp.Or(datacenter.Fencing, hacfg.FencingWatchdog), Corosync: hacfg.ParseCorosync(text("corosync.conf"))}
	config.FenceOptions, _ = hacfg.ParseFenceOptions(store.FenceOptionsFile, text(store.FenceOptionsFile))
	config.Devices, _ = hacfg.ParseFenceStrictly(store.FenceFile, text(store.FenceFile)) // nil if it is unusable
	return config
}

// hasDevices reports whether a pve-ha-go master uses devices to fence a node.
func (n *node) hasDevices() bool { return len(n.c.fencing.Plan(n.name, ha.Timeouts{}).Levels) > 0 }

// holdsOwnLock reports whether the node holds its agent lock according to its own replica.
func (n *node) holdsOwnLock() bool { return n.emu.Disk().Writer(n.lockOf(nameLRM)) == n.id }

// hasArmed reports whether HA is armed according to the node's own replica. That write may not have
// reached any other node.
func (n *node) hasArmed() bool {
	status := n.view()
	return status != nil && status.Disarm == nil
}

// worksOn reports whether a process of the node acts on a guest.
func (n *node) worksOn(sid ha.SID) bool {
	return slices.ContainsFunc(n.processes, func(p *process) bool { return p.guest == sid || p.moves == sid })
}

// haveQuorum reports whether nodes would have quorum without all others.
func (c *Cluster) haveQuorum(nodes []*node) bool {
	settings, lead := c.history.corosync(), 0
	for _, n := range c.nodes {
		if votes := max(settings.Votes[n.name], 1); slices.Contains(nodes, n) {
			lead += votes
		} else {
			lead -= votes
		}
	}
	return len(nodes) > 0 && (lead > 0 || lead == 0 && (settings.QDevice || settings.TwoNode))
}

// isUp reports whether a node has booted, is in the cluster, and is not shutting down.
func (n *node) isUp() bool {
	booted := n.power && n.lrm != nil && n.crm != nil
	// The two stacks reset such a node at different times, so the action would be cut short with only one of them.
	awaitsReset := booted && n.lrm.state != nil && n.lrm.state() == string(ha.LRMLostAgentLock)
	return booted && !awaitsReset && n.units.shutdown == "" && n.emu.Writable()
}

// deadlocked reports whether the LRM of a node waits for the end of a move that it will
// never begin. An LRM of the Perl stack does so if the order arrives after it was told
// to restart: it executes no new orders, and waits until no service is active (mode
// "restart" in work of its LRM.pm), while the master waits for the result of the move.
// Its unit has no timeout.
func (n *node) deadlocked() bool {
	if n.lrm == nil || !n.lrm.stopping || n.stacks[nameLRM] != Perl || n.c.observer.Status() == nil {
		return false
	}
	if n.orders.running() != nil {
		return false
	}
	for _, s := range n.c.observer.Status().ServiceStatus {
		switch {
		case s.Node != n.name:
		case s.State == ha.Migrate, s.State == ha.Relocate, s.State == ha.RequestStartBalance:
			return true
		}
	}
	return false
}
