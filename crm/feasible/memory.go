package feasible

import "pveha/internal/ha"

// The columns of the usage data that tell of memory, in bytes.
const (
	guestMemory     = 8
	guestHostMemory = 15 // what the process of a VM takes, with the cache of its guest
	nodeMemory      = 8
	nodeARC         = 16 // the cache of ZFS, which gives way
)

// GuestMemory returns how much memory a guest that runs takes, 0 if pvestatd has not told lately.
func (c *Cluster) GuestMemory(sid ha.SID) uint64 {
	row, sent := c.row(guestRow, sid.Name())
	if !c.isRecent(sent) || row[guestStatus] == "stopped" {
		return 0
	}
	return max(column(row, guestMemory), column(row, guestHostMemory))
}

// NodeMemory returns the same for a node with its guests.
func (c *Cluster) NodeMemory(node string) uint64 {
	row, sent := c.row(nodeRow, node)
	if !c.isRecent(sent) {
		return 0
	}
	used := column(row, nodeMemory)
	return used - min(used, column(row, nodeARC))
}
