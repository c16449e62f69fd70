package bed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// stateDirectories are those in which pmxcfs and the daemons keep their state. On Proxmox VE both are on the root disk.
var stateDirectories = []string{"var/lib/pve-cluster", "var/lib/pve-ha"}

// smallDiskOptions leave room for the write-ahead log of pmxcfs, which grows to 4 MiB before SQLite reuses it.
const smallDiskOptions = "size=32m"

// mountSmallDisk moves the state directories of a node that is off to a file system of their own. It is mounted
// outside the node, so its content survives a reset.
func (n *Node) mountSmallDisk() error {
	disk := n.path("small")
	if err := os.Mkdir(disk, 0o755); err != nil {
		return err
	}
	if err := unix.Mount("small", disk, "tmpfs", 0, smallDiskOptions); err != nil {
		return fmt.Errorf("small disk of %s: %w", n.Name, err)
	}
	n.cluster.extras = append(n.cluster.extras, func() error { return unix.Unmount(disk, unix.MNT_DETACH) })
	return n.bindDirectories(disk, stateDirectories)
}

// bindDirectories replaces directories of a node that is off with those of the same name on another disk.
func (n *Node) bindDirectories(disk string, directories []string) error {
	for _, dir := range directories {
		source, target := filepath.Join(disk, dir), n.Disk(dir)
		if err := errors.Join(os.MkdirAll(source, 0o755), os.MkdirAll(target, 0o755)); err != nil {
			return err
		}
		if err := unix.Mount(source, target, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("%s of %s: %w", dir, n.Name, err)
		}
	}
	return nil
}

func (n *Node) filler() string { return n.path("small", "filler") }

// FillDisk takes all the space that is free on the disk of a node in [Real.SmallDisks].
func (n *Node) FillDisk() error {
	filler, err := os.OpenFile(n.filler(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	block := make([]byte, os.Getpagesize())
	for err == nil {
		_, err = filler.Write(block)
	}
	if errors.Is(err, unix.ENOSPC) {
		return filler.Close()
	}
	return errors.Join(err, filler.Close())
}

// FreeDisk reverses FillDisk.
func (n *Node) FreeDisk() error { return os.Remove(n.filler()) }
