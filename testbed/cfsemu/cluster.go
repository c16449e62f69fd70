package cfsemu

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
)

// Cluster is a set of nodes that share a file system. It is safe for concurrent use.
type Cluster struct {
	scheduler
	cfg    Config
	nodes  []*Node // by ID
	net    network
	faults faults

	notifying sync.WaitGroup // front ends are being notified of a crash
}

// New creates a cluster. All its nodes but the spare ones are running, are in one ring, and have quorum.
func New(cfg Config) (*Cluster, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	c := &Cluster{cfg: cfg, scheduler: scheduler{clock: cfg.Clock, now: cfg.Clock.Now(), changed: make(chan struct{})}}
	c.net = network{scheduler: &c.scheduler, cfg: &c.cfg}
	for i, name := range cfg.Nodes {
		ip, ok := cfg.IPs[name]
		if !ok {
			ip = netip.AddrFrom4([4]byte{10, 77, byte((i + 1) >> 8), byte(i + 1)})
		}
		h := &host{net: &c.net, name: name, id: i + 1, ip: ip.String()}
		n := &Node{host: h, c: c, corosync: &corosync{host: h, running: !cfg.Local}}
		n.pmxcfs = &pmxcfs{host: h, corosync: n.corosync, state: StateRunning, db: database{host: h}}
		n.corosync.pmxcfs = n.pmxcfs
		c.nodes, c.net.nodes = append(c.nodes, n), append(c.net.nodes, n.corosync)
		if slices.Contains(cfg.Spare, name) {
			n.corosync.running = false
		} else {
			c.net.listed = append(c.net.listed, n.corosync)
		}
	}
	first := c.firstTree()
	for _, n := range c.nodes {
		n.pmxcfs.db.tree = first.clone()
		n.pmxcfs.load()
		n.pmxcfs.attach()
	}
	c.net.form()
	return c, nil
}

// firstTree returns the initial files on the disks of the nodes.
func (c *Cluster) firstTree() *tree {
	t := newTree()
	mtime := uint32(c.now.Unix())
	if !c.cfg.Local {
		_ = t.create(corosyncConf, 0, mtime)
		_ = t.write(corosyncConf, 0, mtime, []byte(c.corosyncText(uint64(len(c.nodes)))), 0, true)
	}
	if c.cfg.Bare {
		return t
	}
	dirs := []string{"priv", "ha", "nodes"}
	for _, n := range c.nodes {
		dir := "nodes/" + n.name
		dirs = append(dirs, dir, dir+"/qemu-server", dir+"/lxc", dir+"/openvz", dir+"/priv")
	}
	for _, name := range dirs {
		_, _ = t.mkdir(name, 0, mtime)
	}
	return t
}

// Close ends every waiting call with an error and stops the front ends. After that the
// cluster answers no calls.
func (c *Cluster) Close() error {
	c.mu.Lock()
	c.closed = true
	c.broadcast()
	var ends []Frontend
	for _, n := range c.nodes {
		ends = append(ends, n.frontends...)
		n.frontends = nil
	}
	c.mu.Unlock()
	c.notifying.Wait()
	var first error
	for _, f := range ends {
		if err := f.Stopped(true); err != nil && first == nil {
			first = err
		}
	}
	return first
}

// Nodes returns the nodes, sorted by ID.
func (c *Cluster) Nodes() []*Node { return slices.Clone(c.nodes) }

// Node returns the node with this name, or nil.
func (c *Cluster) Node(name string) *Node {
	for _, n := range c.nodes {
		if n.name == name {
			return n
		}
	}
	return nil
}

func (c *Cluster) find(name string) (*Node, error) {
	if n := c.Node(name); n != nil {
		return n, nil
	}
	names := make([]string, len(c.nodes))
	for i, n := range c.nodes {
		names[i] = n.name
	}
	return nil, fmt.Errorf("cfsemu: no node is named %q, the nodes are %s", name, strings.Join(names, ", "))
}

// Clock returns the cluster's clock.
func (c *Cluster) Clock() Clock { return c.cfg.Clock }
