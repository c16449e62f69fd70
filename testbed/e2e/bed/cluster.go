package bed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pveha/testbed/cfsemu"
)

// Cluster is a set of nodes with the network switch between them, their cluster file
// system and a shared directory.
type Cluster struct {
	lab      *Lab
	dir      string // contains all files of the cluster
	names    []string
	log      func(format string, args ...any)
	tag      string // prefix for names that must be unique on the machine
	nodes    []*Node
	servers  []*Node // see AddServer
	networks int     // see AddNetwork
	bmcs     []*BMC
	extras   []func() error // remove what a test has added

	fs     fileSystem
	Files  *cfsemu.Cluster // nil with a real pmxcfs
	Ledger *Ledger

	down     atomic.Bool
	mu       sync.Mutex
	problems []error
}

// clusters counts the clusters of this process.
var clusters atomic.Int32

// watchers is the number of inotify instances needed for many nodes: each systemd uses
// several, and all of them run as the same user.
const watchers = 8192

// raiseLimits raises the limits of this machine for many nodes.
func raiseLimits() error {
	const file = "/proc/sys/fs/inotify/max_user_instances"
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if limit, err := strconv.Atoi(strings.TrimSpace(string(data))); err != nil || limit >= watchers {
		return err
	}
	return os.WriteFile(file, []byte(strconv.Itoa(watchers)), 0o644)
}

// newCluster creates a cluster with all nodes off. After an error, the caller must
// close the incomplete cluster, too.
func (l *Lab) newCluster(name string, nodes []string, fs fileSystem, log func(format string, args ...any)) (*Cluster, error) {
	c := &Cluster{lab: l, dir: filepath.Join(l.dir, name), names: nodes, fs: fs, log: log, tag: fmt.Sprintf("c%d", clusters.Add(1))}
	var err error
	if err := raiseLimits(); err != nil {
		return c, err
	}
	if c.Ledger, err = NewLedger(c.path("shared")); err != nil {
		return c, err
	}
	if err := ip("link add " + c.bridge() + " type bridge"); err != nil {
		return c, err
	}
	if err := ip("link set " + c.bridge() + " up"); err != nil {
		return c, err
	}
	for i, name := range nodes {
		n := &Node{Name: name, cluster: c, index: i + 1, dir: c.path(name)}
		c.nodes = append(c.nodes, n)
		if err := n.prepare(); err != nil {
			return c, fmt.Errorf("prepare %s: %w", name, err)
		}
	}
	err = fs.create(c)
	return c, err
}

func (c *Cluster) path(parts ...string) string {
	return filepath.Join(append([]string{c.dir}, parts...)...)
}

func (c *Cluster) bridge() string { return c.tag + "b" }

// hosts returns the hosts file with the addresses of all nodes.
func (c *Cluster) hosts() string {
	var text strings.Builder
	text.WriteString("127.0.0.1 localhost\n")
	for i, name := range c.names {
		fmt.Fprintf(&text, "10.99.0.%d %s\n", i+1, name)
	}
	return text.String()
}

// Node returns a node by its name, which must exist.
func (c *Cluster) Node(name string) *Node {
	for _, n := range c.nodes {
		if n.Name == name {
			return n
		}
	}
	panic("no node " + name)
}

// Nodes returns all nodes.
func (c *Cluster) Nodes() []*Node { return c.nodes }

// machines returns the nodes and the servers.
func (c *Cluster) machines() []*Node { return slices.Concat(c.nodes, c.servers) }

// PowerOn boots all containers at the same time.
func (c *Cluster) PowerOn() error {
	machines := c.machines()
	results := make([]error, len(machines))
	var all sync.WaitGroup
	for i, n := range machines {
		if n.vm == nil {
			all.Go(func() { results[i] = c.boot(n) })
		}
	}
	all.Wait()
	return errors.Join(results...)
}

// boot starts a node. If it hangs during the boot, this is a problem of the machine
// that runs the tests: it is logged, and the node is started once more.
func (c *Cluster) boot(n *Node) error {
	err := c.bootOnce(n)
	if errors.Is(err, errBootHangs) && !c.closing() {
		c.log("FAULT OF THE MACHINE, %s is started once more: %v", n.Name, err)
		n.PowerCut()
		err = c.bootOnce(n)
	}
	return err
}

// bootOnce starts a node and its part of the cluster file system.
func (c *Cluster) bootOnce(n *Node) error {
	if err := n.fs().powerOn(n); err != nil {
		return err
	}
	return n.PowerOn()
}

// Boot switches a node on again.
func (c *Cluster) Boot(name string) error { return c.boot(c.Node(name)) }

// Cut disconnects a node from the others, both in the cluster file system and at the
// network switch.
func (c *Cluster) Cut(name string) error {
	return errors.Join(c.fs.cut(c.Node(name)), c.Node(name).Link(false))
}

// Mend reverses Cut.
func (c *Cluster) Mend(name string) error {
	return errors.Join(c.Node(name).Link(true), c.fs.mend(c.Node(name)))
}

func (c *Cluster) closing() bool { return c.down.Load() }

func (c *Cluster) problem(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problems = append(c.problems, err)
}

// Problems returns errors of the test environment itself.
func (c *Cluster) Problems() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.problems...)
}

// Close removes everything, and makes room for another cluster.
func (c *Cluster) Close() error {
	defer c.lab.capacity.leave()
	c.lab.track(c, false)
	c.down.Store(true)
	problems := []error{c.removeBMCs()}
	for _, n := range c.machines() {
		problems = append(problems, n.remove())
	}
	for _, remove := range c.extras {
		problems = append(problems, remove())
	}
	problems = append(problems, c.fs.close(), ip("link del "+c.bridge()), os.RemoveAll(c.dir))
	return errors.Join(problems...)
}

// Eventually calls ask until it returns true, as long as that may take on this machine.
func (c *Cluster) Eventually(ask func() (bool, error)) error {
	var err error
	limit := c.lab.Patience()
	for deadline := time.Now().Add(limit); ; time.Sleep(c.fs.pause()) {
		var ok bool
		if ok, err = ask(); ok && err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return errors.Join(fmt.Errorf("not within %s", limit), err, c.Problems())
		}
	}
}
