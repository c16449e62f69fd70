package storm

import "time"

// syncTime is how long a write to the local disk takes. A loss of power within it loses the write.
const syncTime = 500 * time.Millisecond

// localDisk is the state directory of a node, which survives a reset.
type localDisk struct {
	n     *node
	files map[string][]byte
}

func (d localDisk) LoadLocal(name string) ([]byte, error) { return d.files[name], nil }

func (d localDisk) SaveLocal(name string, text []byte) {
	d.n.ifAlive(syncTime, func() {
		if !d.n.diskFull {
			d.files[name] = text
		}
	})
}

// fillDisk fills the disk with the state directory and the database of pmxcfs, whether the node is on or off.
// After d the administrator repairs it.
func (n *node) fillDisk(d time.Duration) {
	n.setDiskFull(true)
	n.diskRepairAt = max(n.diskRepairAt, n.c.loop.Now()+d)
	n.c.loop.After(d, func() {
		if n.c.loop.Now() >= n.diskRepairAt {
			n.repairDisk()
		}
	})
}

func (n *node) setDiskFull(full bool) {
	n.diskFull = full
	n.c.must(n.c.emu.SetDiskFull(n.name, full))
}

// repairDisk frees space, and restarts pmxcfs if its database has failed. A real pmxcfs with hanging calls
// ignores SIGTERM, so systemd kills it.
func (n *node) repairDisk() {
	if n.diskRepairAt == 0 {
		return
	}
	n.diskRepairAt = 0
	n.setDiskFull(false)
	if n.emu.DatabaseFailed() {
		n.c.observer.Suffers(n, restartGap)
		n.cluster.endFiles(restartGap, false)
	}
}
