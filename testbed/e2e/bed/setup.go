package bed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// Setup describes a cluster with the emulated cluster file system that needs more than [Lab.Boot] gives it.
type Setup struct {
	Nodes []string
	// VM names the node that runs Debian's kernel in a virtual machine, if there is one. It stays off until
	// [Cluster.Boot]. The root of the lab needs the packages linux-image-amd64, kmod and busybox-static.
	VM string
	// Prepare is called while all nodes are off. It can add servers, networks and files.
	Prepare func(*Cluster) error
}

// BootWith is [Lab.Boot] for such a cluster. Its nodes can mount FUSE file systems and configure their networks.
func (l *Lab) BootWith(test string, setup Setup, log func(format string, args ...any)) (*Cluster, error) {
	return l.boot(test, setup.Nodes, &prepared{setup: setup}, log)
}

// prepared is the emulated cluster file system of a [Setup].
type prepared struct {
	emulated
	setup Setup
}

func (p *prepared) create(c *Cluster) error {
	if p.setup.VM != "" {
		if err := c.Node(p.setup.VM).virtualize(); err != nil {
			return err
		}
	}
	if err := p.emulated.create(c); err != nil {
		return err
	}
	return p.setup.Prepare(c)
}

// options also allows pidfd_getfd(2), with which the LRM discards the unsent data of a QEMU.
func (p *prepared) options() []string {
	return append(p.emulated.options(), "--bind=/dev/fuse", "--capability=CAP_NET_ADMIN", "--system-call-filter=pidfd_getfd")
}

// firstServer is the last part of the address of the first server.
const firstServer = 101

// AddServer adds a container that is at the switch, but is no member of the cluster. It starts none of the
// services of a node. AddServer is for [Setup.Prepare].
func (c *Cluster) AddServer(name string) (*Node, error) {
	n := &Node{Name: name, cluster: c, index: firstServer + len(c.servers), dir: c.path(name), server: true}
	c.servers = append(c.servers, n)
	if err := n.prepare(); err != nil {
		return nil, fmt.Errorf("prepare %s: %w", name, err)
	}
	enabled, err := filepath.Glob(n.Disk("etc/systemd/system/multi-user.target.wants/*"))
	for _, link := range enabled {
		if !slices.Contains([]string{"remote-hands.service", "copy-journal.service"}, filepath.Base(link)) {
			err = errors.Join(err, os.Remove(link))
		}
	}
	return n, err
}

// serverFiles is the cluster file system of a server, which has none.
type serverFiles struct{ noFiles }

// options lets an NFS server open files by their handles.
func (s serverFiles) options() []string {
	return append(s.noFiles.options(), "--system-call-filter=open_by_handle_at")
}

// Number returns the last part of the node's address.
func (n *Node) Number() int { return n.index }

// SharedInside is the directory that all nodes and servers of a cluster share.
const SharedInside = sharedInside

// Shared returns the path, outside the nodes, of a file in [SharedInside].
func (c *Cluster) Shared(name string) string { return c.path("shared", name) }
