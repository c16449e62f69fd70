package cluster

import (
	"slices"
	"strings"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/testbed/storm/scenario"
)

// LocalFile is a file or device outside the shared storages that a guest needs.
type LocalFile struct {
	Setting string // the line of the guest's configuration
	ID      string // the path, or the ID of the volume
	// A migration refuses a local CD image, and a bind mount without shared=1. It refuses a device of the host only
	// if the VM runs (QemuMigrate.pm in qemu-server, LXC/Migrate.pm in pve-container).
	movesOffline, movesLive bool
	// isPerNode means that the guest writes to it, and that each node has other contents.
	isPerNode bool
}

// The local files that the simulation knows, by the type of the guest.
var (
	VMFiles = []LocalFile{
		{Setting: "ide2: local:iso/setup.iso,media=cdrom", ID: "local:iso/setup.iso"},
		{Setting: "serial0: /dev/ttyS0", ID: "/dev/ttyS0", movesOffline: true},
	}
	ContainerFiles = []LocalFile{
		{Setting: "mp0: /srv/own,mp=/data", ID: "/srv/own", isPerNode: true},
		{Setting: "mp0: /srv/common,mp=/data,shared=1", ID: "/srv/common", movesOffline: true, movesLive: true},
	}
)

// needs is what the start of a guest requires of its node.
type needs struct {
	storage, bridge bool       // [ServiceStorage] and [ServiceBridge]
	file            *LocalFile // nil: none
	// diskOn has the nodes whose local storage has the guest's disk. It is nil if the guest has no such disk.
	diskOn map[*Node]bool
}

// readNeeds takes the needs of the guests from their initial configurations. A local disk begins on the node of its guest.
func (c *Cluster) readNeeds() {
	c.needs = map[ha.SID]needs{}
	for _, g := range c.Scenario.Guests {
		name, _ := guest.ConfigName(g.SID, g.Node) // it is a guest
		config := c.Scenario.FileText(name)
		found := needs{storage: strings.Contains(config, ServiceStorage+":"), bridge: strings.Contains(config, "bridge="+ServiceBridge)}
		if strings.Contains(config, scenario.LocalStorage+":") {
			found.diskOn = map[*Node]bool{c.ByName[g.Node]: true}
		}
		found.file = LocalFileIn(config)
		c.needs[g.SID] = found
	}
}

// LocalFileIn returns the local file that the configuration of a guest names, or nil.
func LocalFileIn(config string) *LocalFile {
	for _, file := range slices.Concat(VMFiles, ContainerFiles) {
		if strings.Contains(config, file.Setting+"\n") {
			return &file
		}
	}
	return nil
}

// HasLocalDisk reports whether a guest has a disk on [scenario.LocalStorage].
func (c *Cluster) HasLocalDisk(sid ha.SID) bool { return c.needs[sid].diskOn != nil }

// HasLocalData reports whether a recovery leaves data of a guest behind: a local disk, or a bind mount that is not shared.
func (c *Cluster) HasLocalData(sid ha.SID) bool {
	file := c.needs[sid].file
	return c.HasLocalDisk(sid) || file != nil && file.isPerNode
}

// CopyDisk gives the node a copy of a guest's local disk, of which the cluster knows nothing.
func (n *Node) CopyDisk(sid ha.SID) {
	if n.Cluster.HasLocalDisk(sid) {
		n.Cluster.needs[sid].diskOn[n] = true
	}
}

func (n *Node) lacksDisk(sid ha.SID) bool {
	return n.Cluster.HasLocalDisk(sid) && !n.Cluster.needs[sid].diskOn[n]
}

// takeDiskAlong moves the local disk of a migrated guest. The HA stack migrates with the option with-local-disks.
func (m *Migration) takeDiskAlong() {
	m.To.CopyDisk(m.SID)
	delete(m.Host.Cluster.needs[m.SID].diskOn, m.Host)
}

// UsesLocalVolume reports whether a guest has a volume that is neither on a shared storage nor marked as shared.
func (c *Cluster) UsesLocalVolume(sid ha.SID) bool {
	file := c.needs[sid].file
	return c.HasLocalDisk(sid) || file != nil && !file.movesOffline
}
