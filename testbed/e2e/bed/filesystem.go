package bed

import (
	"os/exec"
	"time"
)

// fileSystem is the cluster file system of a cluster, emulated or real.
type fileSystem interface {
	// create is called once, when the nodes have their disks and are still off.
	create(c *Cluster) error
	// options returns what systemd-nspawn needs for it, and start starts that program.
	options() []string
	start(n *Node, container *exec.Cmd) error

	// These tell it what happens to a node.
	powerOn(n *Node) error
	powerLost(n *Node)
	shutDown(n *Node)
	cut(n *Node) error
	mend(n *Node) error

	files(n *Node) Files
	// pause is the time between two polls by a test that waits.
	pause() time.Duration
	// describe returns the members and the locks as a node sees them, for a report.
	describe(n *Node) string
	close() error
}

// Files is /etc/pve as one node sees it. Names are relative to that directory.
type Files interface {
	// Quorate reports whether pmxcfs runs and has quorum.
	Quorate() bool
	Read(name string) ([]byte, error)
	Write(name string, data []byte) error
}

// fs returns the cluster file system that the node takes part in.
func (n *Node) fs() fileSystem {
	if n.server {
		return serverFiles{}
	}
	return n.cluster.fs
}

// Files returns the node's view of the cluster file system.
func (n *Node) Files() Files { return n.fs().files(n) }
