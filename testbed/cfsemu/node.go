package cfsemu

import (
	"syscall"
	"time"
)

// Node is one machine of a [Cluster]. Its methods are the system calls of a process on
// that machine, and return the same errors as syscall.Errno. Names are relative to the
// mount point, with or without a leading slash; links at the top are followed.
//
// After a clean stop of pmxcfs, every name is missing (ENOENT). After a crash, every
// call returns ENOTCONN.
type Node struct {
	*host
	c         *Cluster
	corosync  *corosync
	pmxcfs    *pmxcfs
	frontends []Frontend
}

// host is what the programs on a node know of their machine.
type host struct {
	net  *network
	name string
	id   int
	ip   string
	skew time.Duration // of its wall clock
}

// Name returns the name of the node.
func (n *Node) Name() string { return n.name }

// ID returns the number of the node in the cluster.
func (n *Node) ID() int { return n.id }

// State returns the state of pmxcfs on the node.
func (n *Node) State() State {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.settle()
	return n.pmxcfs.state
}

// Quorate reports whether the node has quorum.
func (n *Node) Quorate() bool {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.settle()
	return n.pmxcfs.quorate
}

// Online returns the nodes that .members on this node shows as online.
func (n *Node) Online() []string {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.settle()
	var names []string
	for _, m := range n.c.nodes {
		if n.pmxcfs.status.online[m.id] {
			names = append(names, m.name)
		}
	}
	return names
}

// Now returns the node's wall clock, in whole seconds of the Unix epoch.
func (n *Node) Now() int64 {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.settle()
	return n.c.now.Add(n.skew).Unix()
}

func (h *host) wall() uint32 { return uint32(h.net.now.Add(h.skew).Unix()) }

// writer returns the ID with which the node marks its changes.
func (h *host) writer() int {
	if h.net.cfg.Local {
		return 0
	}
	return h.id
}

// do executes one system call. It takes the lock, and applies events that are due and
// injected faults.
func (n *Node) do(op Op, name string, body func(name string, hit faultHit) syscall.Errno) error {
	c := n.c
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settle()
	name = n.pmxcfs.vfs.resolve(name)
	if errno := n.pmxcfs.ready(); errno != 0 {
		return errno
	}
	hit, errno := c.faults.applyFaults(n.pmxcfs, op, name)
	if errno == 0 {
		errno = body(name, hit)
	}
	if errno == 0 {
		errno = hit.after
	}
	if errno != 0 {
		return errno
	}
	return nil
}

// Blocked reports whether changes by this node have to wait until corosync has formed a
// new ring.
func (n *Node) Blocked() bool { return n.ask(n.corosync.blocked) }

// Muted reports whether the changes of this node succeed on it alone, see [Cluster.Mute].
func (n *Node) Muted() bool { return n.ask(n.corosync.muted) }

// Member reports whether pmxcfs on this node has quorum, and gets the changes of the others.
func (n *Node) Member() bool { return n.ask(n.pmxcfs.member) }

// Writable reports whether a change by this node would now reach its group.
func (n *Node) Writable() bool {
	return n.ask(func() bool { return n.pmxcfs.member() && !n.corosync.blocked() })
}

func (n *Node) ask(question func() bool) bool {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.settle()
	return question()
}
