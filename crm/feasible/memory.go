package feasible

import (
	"strconv"
	"strings"

	"pveha/internal/ha"
)

// The memory columns of the usage data. Their values are in bytes.
const (
	guestMemorySize = 7
	guestMemory     = 8
	guestHostMemory = 15 // the memory of the VM's process, including the guest's page cache
	nodeMemorySize  = 7
	nodeMemory      = 8
	nodeARC         = 16 // the ZFS cache, which shrinks under memory pressure
)

// GuestMemory returns the last reported memory usage of a running guest, or 0. Proxmox VE 8 has only the figure from inside
// a VM, which may be a fraction of what the VM occupies, so there a VM counts with its size.
func (c *Cluster) GuestMemory(sid ha.SID) uint64 {
	row, sent := c.row(guestRow, sid.Name())
	switch {
	case sent == 0, row[guestStatus] == "stopped":
		return 0
	case sid.Type() == "vm" && c.isFromRelease8(guestRow, sid.Name()):
		return max(column(row, guestMemory), column(row, guestMemorySize))
	}
	return max(column(row, guestMemory), column(row, guestHostMemory))
}

// isFromRelease8 reports whether the newest line of a name has the format of Proxmox VE 8.
func (c *Cluster) isFromRelease8(kind rowKind, name string) bool {
	return column(c.rows()[kind.keys[1]+name], kind.time) > column(c.rows()[kind.keys[0]+name], kind.time)
}

// NodeMemory returns the memory usage of a node, including its guests but not the ZFS cache, or 0
// without a recent pvestatd report.
func (c *Cluster) NodeMemory(node string) uint64 {
	row, sent := c.row(nodeRow, node)
	if !c.isRecent(sent) {
		return 0
	}
	used := column(row, nodeMemory)
	return used - min(used, column(row, nodeARC))
}

// MayIncludeCache reports whether [Cluster.NodeMemory] may include a ZFS cache, whose size Proxmox VE 8 does not report.
func (c *Cluster) MayIncludeCache(node string) bool {
	if !c.isFromRelease8(nodeRow, node) {
		return false
	}
	for _, s := range c.file(storageFile).byID {
		if s.Kind == "zfspool" && s.EnabledOn(node) {
			return true
		}
	}
	return false
}

// FreeMemory returns the memory that a node does not use. It is not known without a recent pvestatd report.
func (c *Cluster) FreeMemory(node string) (bytes int64, known bool) {
	row, sent := c.row(nodeRow, node)
	size := column(row, nodeMemorySize)
	if !c.isRecent(sent) || size == 0 || column(row, nodeMemory) == 0 {
		return 0, false
	}
	return int64(size) - int64(c.NodeMemory(node)), true
}

// defaultVMMemory is the memory of a VM whose configuration has none, in MiB.
const defaultVMMemory = 512

// MemoryNeed returns the memory that a guest is expected to use on another node. That is its last reported usage, however
// old: the report of a lost node is the best that there is. Without one, a VM counts with its configured memory. A
// container then counts with nothing, because its limit says little about its usage.
func (c *Cluster) MemoryNeed(sid ha.SID, home string) int64 {
	if used := c.GuestMemory(sid); used > 0 {
		return int64(used)
	}
	if sid.Type() != "vm" {
		return 0
	}
	g := c.config(sid, home)
	setting, given := g.next["memory"]
	switch {
	case g.err != nil:
		return 0
	case !given:
		return defaultVMMemory << 20
	}
	for part := range strings.SplitSeq(setting, ",") {
		if mebibytes, err := strconv.ParseUint(strings.TrimPrefix(part, "current="), 10, 32); err == nil {
			return int64(mebibytes) << 20
		}
	}
	return 0
}

const (
	// guestUptime is the column of a guest's line with the seconds since its start.
	guestUptime = 0
	// reportSpan is by how many seconds the line of a guest may be older than that of its node. pvestatd sends the node's
	// line first, every ten seconds (pve-manager, Service/pvestatd.pm update_status).
	reportSpan = 15
)

// InNodeReport reports whether the memory usage of a node includes a guest that runs there. The line of a guest names no
// node. It is from before the guest's arrival if it says "stopped", or is clearly older than the line of the node.
func (c *Cluster) InNodeReport(sid ha.SID, node string) bool {
	row, sent := c.row(guestRow, sid.Name())
	_, nodeSent := c.row(nodeRow, node)
	if sent == 0 || row[guestStatus] == "stopped" || sent < nodeSent-reportSpan {
		return false
	}
	started := sent.Add(-ha.Seconds(column(row, guestUptime)))
	return started <= nodeSent
}
