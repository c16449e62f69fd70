package bed

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"pveha/testbed/kit/stallfs"
)

// StallableDirectory is an empty directory inside a node of [Real.StallableDisks], on the same disk as its state directories.
const StallableDirectory = "/srv/sick"

// killTime is how long the kernel gets to signal all processes of a node whose first process was killed.
const killTime = time.Second

// mountStallableDisk moves the state directories of a node that is off to a file system that this process serves.
func (n *Node) mountStallableDisk() error {
	backing, disk := n.StallableDisk(""), n.path("sick")
	err := errors.Join(os.Mkdir(backing, 0o755), os.Mkdir(disk, 0o755))
	if err != nil {
		return err
	}
	if n.stallable, err = stallfs.NewDisk(backing, disk); err != nil {
		return fmt.Errorf("stallable disk of %s: %w", n.Name, err)
	}
	n.cluster.extras = append(n.cluster.extras, n.stallable.Close)
	return n.bindDirectories(disk, append([]string{StallableDirectory}, stateDirectories...))
}

// StallableDisk replaces [Node.Disk] for the files on a disk of [Real.StallableDisks]. The path is not affected by its faults.
func (n *Node) StallableDisk(name string) string { return n.path("platter", name) }

// StallDisk makes every change to the disk of a node in [Real.StallableDisks] wait uninterruptibly. Reads still work, as they
// would from the page cache. A reset or a power cut discards the waiting changes, and ends the stall.
func (n *Node) StallDisk() { n.stallable.StallWrites() }

// StallUncachedDisk is [Node.StallDisk], but opening, reading and executing a file wait too.
func (n *Node) StallUncachedDisk() { n.stallable.Stall() }

// ResumeDisk ends a stall, if there is one.
func (n *Node) ResumeDisk() {
	if n.stallable != nil {
		n.stallable.Resume()
	}
}

// FailDiskWrites makes every change to that disk fail, also after a boot, until it is called with zero.
func (n *Node) FailDiskWrites(failure syscall.Errno) { n.stallable.FailWrites(failure) }

// dropStalledRequests lets the killed processes of a machine end if they wait for the disk. It first waits for the
// signal to reach them, so that none acts on the error.
func (n *Node) dropStalledRequests(m *machine) {
	if n.stallable == nil {
		return
	}
	select {
	case <-m.over:
	case <-time.After(killTime):
		n.stallable.Fail(syscall.EIO)
	}
}
