package cfsemu

import (
	"syscall"
	"time"
)

// A pmxcfs that cannot write its database leaves the group of the files, but not that of the status. Its node
// stays online and keeps its quorum, with old files. That was measured with pmxcfs 9.1.6, on three nodes.

// rejoinStep is the time between two tries to join the group of the files after a failed synchronization.
// Every second try fails with CS_ERR_EXIST.
const rejoinStep = 6 * time.Second

// databaseFailure is what a failed write of its database has done to a process of pmxcfs.
type databaseFailure struct {
	occurred    bool    // memdb->errors in the source, which only a restart clears
	halted      bool    // "serious internal error - stop cluster connection": it never joins again
	deaf        bool    // corosync accepts its changes, but delivers nothing to it
	undelivered []*call // the changes that it has sent in that state
	onDisk      *tree   // the files without the change that could not be written; nil: there was none
}

// SetDiskFull fills or frees the disk with the database of a node. The disk stays full across restarts and
// boots. Freeing it does not repair a pmxcfs that has failed, see [Node.DatabaseFailed].
func (c *Cluster) SetDiskFull(name string, full bool) error {
	return c.relink([]string{name}, func(nodes []*Node) { nodes[0].pmxcfs.diskFull = full })
}

// DatabaseFailed reports whether pmxcfs on this node can make no change until it is restarted.
func (n *Node) DatabaseFailed() bool { return n.ask(func() bool { return n.pmxcfs.failure.occurred }) }

// applyAndStore carries out a message, and halts pmxcfs if its database fails or has failed (dcdb_deliver in
// dcdb.c). The change that fails is in the memory of this node, and takes effect on all others.
func (p *pmxcfs) applyAndStore(m *message) syscall.Errno {
	if p.failure.occurred {
		p.halt()
		return syscall.EIO
	}
	if !p.diskFull {
		return p.apply(m)
	}
	before := p.db.tree.clone()
	errno := p.apply(m)
	if p.db.tree.same(before) {
		return errno
	}
	p.failure.onDisk = before
	p.halt()
	return syscall.EIO
}

// halt takes pmxcfs out of the group of the files until it is restarted.
func (p *pmxcfs) halt() {
	p.failure.halted = true
	p.dropOut()
}

// failSync takes pmxcfs out of the group of the files, because it cannot store the updates of a join. Its
// changes block until its next try to join, and are then refused until the one after that.
func (p *pmxcfs) failSync() {
	net, link := p.net, p.link
	p.dropOut()
	net.schedule(net.now.Add(rejoinStep), func() {
		if p.link == link {
			p.failure.deaf = false
			p.failUndelivered(syscall.EBUSY)
		}
	})
	net.schedule(net.now.Add(2*rejoinStep), func() {
		if p.link == link {
			p.outside = false
			net.regroup()
			net.broadcast()
		}
	})
}

// dropOut leaves the group of the files. The others notice it when the current message has been delivered.
func (p *pmxcfs) dropOut() {
	p.failure.occurred = true
	p.failure.deaf = true
	p.failure.undelivered = append(p.failure.undelivered, p.waiting...)
	p.waiting = nil
	p.outside = true
	p.group = nil
	p.net.schedule(p.net.now, p.net.regroup)
}

// failUndelivered ends the changes that corosync has not delivered to this node.
func (p *pmxcfs) failUndelivered(errno syscall.Errno) {
	for _, call := range p.failure.undelivered {
		call.fail(errno)
	}
	p.failure.undelivered = nil
	p.net.broadcast()
}

// forgetFailure drops what the process had only in its memory.
func (p *pmxcfs) forgetFailure() {
	if p.failure.onDisk != nil {
		p.db.tree = p.failure.onDisk
	}
	p.failure = databaseFailure{}
}
