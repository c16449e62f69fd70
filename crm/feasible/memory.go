package feasible

import "pveha/internal/ha"

// The memory columns of the usage data. Their values are in bytes.
const (
	guestMemory     = 8
	guestHostMemory = 15 // the memory of the VM's process, including the guest's page cache
	nodeMemory      = 8
	nodeARC         = 16 // the ZFS cache, which shrinks under memory pressure
)

// GuestMemory returns the memory usage of a running guest, or 0 without a recent pvestatd report.
func (c *Cluster) GuestMemory(sid ha.SID) uint64 {
	row, sent := c.row(guestRow, sid.Name())
	if !c.isRecent(sent) || row[guestStatus] == "stopped" {
		return 0
	}
	return max(column(row, guestMemory), column(row, guestHostMemory))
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
