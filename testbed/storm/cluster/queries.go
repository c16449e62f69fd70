package cluster

import (
	"cmp"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/scenario"
)

// Quorate returns a node with quorum, or nil.
func (c *Cluster) Quorate() *Node {
	for _, n := range c.Nodes {
		if n.Emu.Member() {
			return n
		}
	}
	return nil
}

// Master returns the node that wrote the manager status last, or nil.
func (c *Cluster) Master() *Node {
	if c.Observer.Status() == nil {
		return nil
	}
	return c.ByName[c.Observer.Status().MasterNode]
}

// HasPerlCRM reports whether any node runs the CRM of the Perl stack.
func (c *Cluster) HasPerlCRM() bool {
	return slices.ContainsFunc(c.Nodes, func(n *Node) bool { return n.Stacks[NameCRM] == scenario.Perl })
}

// RunsOn returns the nodes on which a guest runs.
func (c *Cluster) RunsOn(sid ha.SID) []string {
	var nodes []string
	for _, n := range c.Nodes {
		if n.Guests[sid] != nil {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// FilesOn returns the nodes that have a guest's configuration.
func (c *Cluster) FilesOn(sid ha.SID) []string {
	var nodes []string
	onlooker := c.Quorate()
	if onlooker == nil {
		return nil
	}
	for _, n := range c.Nodes {
		dir := map[string]string{"vm": "qemu-server", "ct": "lxc"}[sid.Type()]
		if _, err := onlooker.Emu.IPC().Config("nodes/" + n.Name + "/" + dir + "/" + sid.Name() + ".conf"); err == nil {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// StatusView returns the manager status as a node reads it, or nil.
func (n *Node) StatusView() *ha.ManagerStatus {
	if n.Emu.State() != cfsemu.StateRunning { // a call would wait
		return nil
	}
	text, err := n.Emu.IPC().Config(store.ManagerStatusFile)
	if err != nil {
		return nil
	}
	return n.Cluster.Records.Parse(text)
}

// has reports whether a node sees a file.
func (n *Node) has(name string) bool {
	_, err := n.Emu.IPC().Config(name)
	return err == nil
}

// fenceConfig returns the fencing configuration of the scenario.
func (c *Cluster) fenceConfig() fence.Config {
	text := func(name string) []byte {
		data, _ := c.Nodes[0].Emu.IPC().Config(name) // it may be missing
		return data
	}
	datacenter, _ := hacfg.ParseDatacenter(store.DatacenterFile, text(store.DatacenterFile))
	config := fence.Config{Mode: cmp.Or(datacenter.Fencing, hacfg.FencingWatchdog), Corosync: hacfg.ParseCorosync(text("corosync.conf"))}
	config.FenceOptions, _ = hacfg.ParseFenceOptions(store.FenceOptionsFile, text(store.FenceOptionsFile))
	config.Devices, _ = hacfg.ParseFenceStrictly(store.FenceFile, text(store.FenceFile)) // nil if it is unusable
	return config
}

// HasDevices reports whether a pve-ha-go master may use devices to fence a node.
func (n *Node) HasDevices() bool {
	return len(n.Cluster.Fencing.AsLastResort().Plan(n.Name, ha.Timeouts{}).Levels) > 0
}

// HoldsOwnLock reports whether the node holds its agent lock according to its own replica.
func (n *Node) HoldsOwnLock() bool { return n.Emu.Disk().Writer(n.LockOf(NameLRM)) == n.ID }

// HasArmed reports whether HA is armed according to the node's own replica. That write may not have
// reached any other node.
func (n *Node) HasArmed() bool {
	status := n.StatusView()
	return status != nil && status.Disarm == nil
}

// WorksOn reports whether a process of the node acts on a guest.
func (n *Node) WorksOn(sid ha.SID) bool {
	return slices.ContainsFunc(n.Processes, func(p *Process) bool { return p.Guest == sid || p.moves == sid })
}

// HaveQuorum reports whether nodes would have quorum without all others.
func (c *Cluster) HaveQuorum(nodes []*Node) bool {
	settings, lead := c.Scenario.CorosyncSettings(), 0
	for _, n := range c.Nodes {
		if votes := max(settings.Votes[n.Name], 1); slices.Contains(nodes, n) {
			lead += votes
		} else {
			lead -= votes
		}
	}
	return len(nodes) > 0 && (lead > 0 || lead == 0 && (settings.QDevice || settings.TwoNode))
}

// StallEnd returns when the processes of a node can use a stalled pmxcfs again. A call that already hangs returns at the
// time that the stall was given, even if "calm" has ended the stall for new calls.
func (n *Node) StallEnd() time.Duration { return max(n.StalledUntil, n.HangsUntil) }

// HasRunFor reports whether a node was switched on at least d ago, and is not shutting down.
func (n *Node) HasRunFor(d time.Duration) bool {
	return n.Power && n.Units.Shutdown == "" && n.Cluster.Loop.Now()-n.Clocks.booted >= d
}

// HasAwaitedLRMFor reports whether the shutdown of a node began at least d ago, and still waits for the LRM.
func (n *Node) HasAwaitedLRMFor(d time.Duration) bool {
	awaitsLRM := n.Power && n.Units.Shutdown != "" && n.LRM != nil
	return awaitsLRM && n.Cluster.Loop.Now()-n.Units.shutdownAt >= d
}

// IsUp reports whether a node has booted, is in the cluster, and is not shutting down.
func (n *Node) IsUp() bool {
	booted := n.Power && n.LRM != nil && n.CRM != nil
	// The two stacks reset such a node at different times, so the action would be cut short with only one of them.
	awaitsReset := booted && n.LRM.State != nil && n.LRM.State() == string(ha.LRMLostAgentLock)
	return booted && !awaitsReset && n.Units.Shutdown == "" && n.Emu.Writable()
}

// Deadlocked reports whether the LRM of a node waits for the end of a move that it will
// never begin. An LRM of the Perl stack does so if the order arrives after it was told
// to restart: it executes no new orders, and waits until no service is active (mode
// "restart" in work of its LRM.pm), while the master waits for the result of the move.
// Its unit has no timeout.
func (n *Node) Deadlocked() bool {
	if n.LRM == nil || !n.LRM.Stopping || n.Stacks[NameLRM] != scenario.Perl || n.Cluster.Observer.Status() == nil {
		return false
	}
	if n.Workers.Running() != nil {
		return false
	}
	for _, s := range n.Cluster.Observer.Status().ServiceStatus {
		switch {
		case s.Node != n.Name:
		case s.State == ha.Migrate, s.State == ha.Relocate, s.State == ha.RequestStartBalance:
			return true
		}
	}
	return false
}
