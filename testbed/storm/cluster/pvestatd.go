package cluster

import (
	"fmt"
	"strings"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/scenario"
)

// The stand-in of pvestatd follows Service/pvestatd.pm in pve-manager 9.2. Memory is never short.
const (
	pvestatdInterval = 10 * time.Second
	nodeMemory       = 64 << 30
	guestMemory      = 1 << 30
)

// StartPvestatd makes every node publish its size, its active storages and the states of its guests from now on.
func (c *Cluster) StartPvestatd() {
	for _, n := range c.Nodes {
		c.Loop.After(time.Duration(c.random("pvestatd", n.ID).Int64N(int64(pvestatdInterval))), n.runPvestatd)
	}
}

func (n *Node) runPvestatd() {
	n.Cluster.Loop.After(pvestatdInterval, n.runPvestatd)
	if !n.Power || n.Emu.State() != cfsemu.StateRunning || n.Cluster.Loop.Now() < n.StalledUntil {
		return
	}
	now := n.Clocks.Wall().Unix()
	n.publish("kv/static-info", fmt.Sprintf(`{"cpus":16,"memory":%d}`, nodeMemory))
	n.publish("rrd/pve-node-9.0/"+n.Name, fmt.Sprintf("3600::%d:0.5:16:0.05:0:%d:%d", now, nodeMemory, nodeMemory/8)+unknownColumns)
	for _, storage := range n.activeStorages() {
		n.publish("rrd/pve-storage-9.0/"+n.Name+"/"+storage, fmt.Sprintf("%d:100:1", now))
	}
	for _, g := range n.Cluster.Scenario.Guests {
		if config, _ := guest.ConfigName(g.SID, n.Name); n.has(config) {
			row := fmt.Sprintf("60:guest:%s:0:%d:1:0.05:%d:%d", n.reportedState(g.SID), now, guestMemory, guestMemory/2)
			n.publish("rrd/pve-vm-9.0/"+g.SID.Name(), row+unknownColumns)
		}
	}
}

var unknownColumns = strings.Repeat(":U", 13)

func (n *Node) publish(key, value string) {
	_ = n.Emu.IPC().SetStatus(key, []byte(value+"\x00")) // the next pass tries again
}

// activeStorages leaves out a storage that cannot be activated, as update_storage_status does.
func (n *Node) activeStorages() []string {
	now := n.Cluster.Loop.Now()
	if n.obstacles.storage.Lasts(now) || n.Partial.storage.Lasts(now) {
		return []string{"local", scenario.LocalStorage}
	}
	return []string{"local", scenario.LocalStorage, ServiceStorage}
}

// reportedState returns the state of a guest. For a VM, that is the state of its QEMU.
func (n *Node) reportedState(sid ha.SID) string {
	instance := n.Guests[sid]
	switch {
	case !n.HasProcess(sid):
		return "stopped"
	case sid.Type() != "vm":
		return "running"
	case instance != nil && instance.Fault == Panicked:
		return "guest-panicked"
	case instance != nil && instance.Fault == IOError:
		return "io-error"
	}
	return n.runState(sid)
}
