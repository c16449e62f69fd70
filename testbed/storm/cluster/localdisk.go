package cluster

import (
	"syscall"
	"time"

	"pveha/node/barrier/seal"
)

// syncTime is how long a write to the local disk takes. A loss of power within it loses the write.
const syncTime = 500 * time.Millisecond

// localDisk is the state directory of a node, which survives a reset.
type localDisk struct {
	n            *Node
	files        map[string][]byte
	ring         int // corosync's ring ID
	handedOverIn int // the last boot in which the seal was opened or an LRM has saved a handover
}

func (d *localDisk) LoadLocal(name string) ([]byte, error) { return d.files[name], nil }

func (d *localDisk) TakeLocal(name string) ([]byte, error) {
	defer delete(d.files, name)
	return d.files[name], nil
}

func (d *localDisk) WriteLocal(name string, text []byte) error {
	if d.n.diskFull {
		return syscall.ENOSPC
	}
	d.files[name] = text
	return nil
}

func (d *localDisk) SaveLocal(name string, text []byte) {
	write := func() { _ = d.WriteLocal(name, text) } // the daemons do not learn of a failure
	if name == seal.File {                           // an LRM that exits waits for the disk
		d.handedOverIn = d.n.Boots
		write()
		return
	}
	d.n.ifAlive(syncTime, write)
}

// daemonDisk is the state directory as a daemon uses it.
type daemonDisk struct {
	*localDisk

	daemon *Daemon
}

func (d daemonDisk) WaitForSaves(limit time.Duration) { d.daemon.Pause(min(syncTime, limit)) }

// FillDisk fills the disk with the state directory and the database of pmxcfs, whether the node is on or off.
// After d the administrator repairs it.
func (n *Node) FillDisk(d time.Duration) {
	n.SetDiskFull(true)
	n.diskRepairAt = max(n.diskRepairAt, n.Cluster.Loop.Now()+d)
	n.Cluster.Loop.After(d, func() {
		if n.Cluster.Loop.Now() >= n.diskRepairAt {
			n.repairDisk()
		}
	})
}

// SetDiskFull fills or frees the disk. It does not restart pmxcfs.
func (n *Node) SetDiskFull(full bool) {
	n.diskFull = full
	n.Cluster.Must(n.Cluster.Emu.SetDiskFull(n.Name, full))
}

// repairDisk frees space, and restarts pmxcfs if its database has failed. A real pmxcfs with hanging calls
// ignores SIGTERM, so systemd kills it.
func (n *Node) repairDisk() {
	if n.diskRepairAt == 0 {
		return
	}
	n.diskRepairAt = 0
	n.SetDiskFull(false)
	if n.Emu.DatabaseFailed() {
		n.Cluster.Observer.Suffers(n, restartGap)
		n.ClusterUnits.EndFiles(restartGap, false)
	}
}
