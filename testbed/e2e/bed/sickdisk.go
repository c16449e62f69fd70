package bed

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"pveha/testbed/kit/stallfs"
)

// SickDirectory is an empty directory inside a node of [Real.SickDisks], on the same disk as its state directories.
const SickDirectory = "/srv/sick"

// killTime is how long the kernel gets to signal all processes of a node whose first process was killed.
const killTime = time.Second

// mountSickDisk moves the state directories of a node that is off to a file system that this process serves.
func (n *Node) mountSickDisk() error {
	backing, disk := n.SickDisk(""), n.path("sick")
	err := errors.Join(os.Mkdir(backing, 0o755), os.Mkdir(disk, 0o755))
	if err != nil {
		return err
	}
	if n.sick, err = stallfs.NewDisk(backing, disk); err != nil {
		return fmt.Errorf("sick disk of %s: %w", n.Name, err)
	}
	n.cluster.extras = append(n.cluster.extras, n.sick.Close)
	return n.bindDirectories(disk, append([]string{SickDirectory}, stateDirectories...))
}

// SickDisk replaces [Node.Disk] for the files on a disk of [Real.SickDisks]. The path is not affected by its faults.
func (n *Node) SickDisk(name string) string { return n.path("platter", name) }

// StallDisk makes every change to the disk of a node in [Real.SickDisks] wait uninterruptibly. Reads still work, as they
// would from the page cache. A reset or a power cut discards the waiting changes, and ends the stall.
func (n *Node) StallDisk() { n.sick.StallWrites() }

// StallUncachedDisk is [Node.StallDisk], but opening, reading and executing a file wait too.
func (n *Node) StallUncachedDisk() { n.sick.Stall() }

// ResumeDisk ends a stall, if there is one.
func (n *Node) ResumeDisk() {
	if n.sick != nil {
		n.sick.Resume()
	}
}

// FailDiskWrites makes every change to that disk fail, also after a boot, until it is called with zero.
func (n *Node) FailDiskWrites(failure syscall.Errno) { n.sick.FailWrites(failure) }

// dropStalledRequests lets the killed processes of a machine end if they wait for the disk. It first waits for the
// signal to reach them, so that none acts on the error.
func (n *Node) dropStalledRequests(m *machine) {
	if n.sick == nil {
		return
	}
	select {
	case <-m.over:
	case <-time.After(killTime):
		n.sick.Fail(syscall.EIO)
	}
}
