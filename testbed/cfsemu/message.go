package cfsemu

import (
	"slices"
	"syscall"
	"time"
)

// A messageKind is a kind of message with which nodes change the files.
type messageKind string

const (
	msgWrite         messageKind = "write"
	msgCreate        messageKind = "create"
	msgMkdir         messageKind = "mkdir"
	msgDelete        messageKind = "delete"
	msgRename        messageKind = "rename"
	msgUtime         messageKind = "utime"
	msgUnlockRequest messageKind = "unlock request"
	msgUnlock        messageKind = "unlock"
)

// message is one change. All nodes of the group receive messages in the same order.
type message struct {
	kind   messageKind
	from   *Node
	sent   uint32 // wall clock of the sender
	path   string
	to     string // for a rename
	data   []byte
	offset uint32
	cut    bool
	mtime  uint32
	lock   stamp // for unlock messages
	call   *call // the call that waits for it, or nil
}

// call is a change that a process waits for.
type call struct {
	messages []*message // the result of the last one is that of the call
	seq      uint64     // order of the requests
	done     bool
	errno    syscall.Errno
}

// fail ends a call, unless it has already ended.
func (c *call) fail(errno syscall.Errno) {
	if !c.done {
		c.errno, c.done = errno, true
	}
}

type delivery struct {
	msg *message
	due time.Time
}

// send sends messages of one node to its whole group, without others in between. If
// there are no delays, they are delivered before send returns.
func (c *Cluster) send(messages ...*message) {
	c.sendTo(slices.Clone(messages[0].from.group), messages)
}

func (c *Cluster) sendTo(group []*Node, messages []*message) {
	for _, n := range group {
		due := c.now.Add(c.cfg.Timing.Message + n.delay)
		if n.lastDue.After(due) {
			due = n.lastDue
		}
		n.lastDue = due
		for _, m := range messages {
			n.queue = append(n.queue, delivery{m, due})
		}
		if due.After(c.now) {
			c.schedule(due, n.drain)
		}
	}
	for _, n := range group {
		n.drain()
	}
}

// post sends a message that no process waits for, after the waiting ones.
func (c *Cluster) post(m *message) {
	if m.from.blocked() {
		c.seq++
		m.from.waiting = append(m.from.waiting, &call{messages: []*message{m}, seq: c.seq})
		return
	}
	c.send(m)
}

// drain applies the messages that have reached the node. If a message causes another
// one, this function is called again, and the outer call handles it.
func (n *Node) drain() {
	if n.draining {
		return
	}
	n.draining = true
	defer func() { n.draining = false }()
	for len(n.queue) > 0 && !n.queue[0].due.After(n.c.now) {
		m := n.queue[0].msg
		n.queue = n.queue[1:]
		n.deliver(m)
	}
}

// flush applies all messages in transit to the node, as corosync does before it reports
// a new membership.
func (n *Node) flush() {
	for i := range n.queue {
		n.queue[i].due = n.c.now
	}
	n.lastDue = time.Time{}
	n.drain()
}

// dropQueue drops the messages in transit to a node that will not receive them.
func (n *Node) dropQueue(errno syscall.Errno) {
	for _, d := range n.queue {
		if d.msg.call != nil && d.msg.from == n {
			d.msg.call.fail(errno)
		}
	}
	n.queue, n.lastDue = nil, time.Time{}
}

func (n *Node) deliver(m *message) {
	errno := syscall.EPERM
	if n.quorate {
		errno = n.apply(m)
	}
	if errno == 0 && n.c.cfg.Journal != nil {
		n.c.cfg.Journal(n.name)
	}
	if m.call != nil && m.from == n {
		m.call.fail(errno)
	}
	n.c.broadcast()
}

// apply changes the files, counters and lock timers of the node. All nodes apply the
// same messages in the same way.
func (n *Node) apply(m *message) syscall.Errno {
	writer := m.from.writer()
	switch m.kind {
	case msgWrite:
		return n.applyWrite(m, writer)
	case msgCreate:
		id, at, isGuest := guestAt(m.path)
		if isGuest && n.guests.elsewhere(id, at) {
			return syscall.EEXIST
		}
		if errno := n.tree.create(m.path, writer, m.sent); errno != 0 {
			return errno
		}
		n.record(m.path)
		if isGuest {
			n.guests.register(id, at)
		}
	case msgMkdir:
		e, errno := n.tree.mkdir(m.path, writer, m.sent)
		if errno != 0 {
			return errno
		}
		if dir, _ := splitPath(m.path); dir == lockFolder {
			n.startLock(m.path, e)
		}
	case msgDelete:
		return n.applyDelete(m.path, writer, m.sent)
	case msgRename:
		return n.applyRename(m, writer)
	case msgUtime:
		e, errno := n.tree.utime(m.path, writer, m.mtime)
		if errno != 0 {
			return errno
		}
		n.record(m.path)
		if isLock(m.path, e) {
			n.startLock(m.path, e)
		}
	case msgUnlockRequest, msgUnlock:
		n.applyUnlock(m, writer)
	}
	return 0
}

func (n *Node) applyWrite(m *message, writer int) syscall.Errno {
	id, at, isGuest := guestAt(m.path)
	if isGuest && n.guests.elsewhere(id, at) {
		return syscall.EEXIST
	}
	if errno := n.tree.write(m.path, writer, m.sent, m.data, m.offset, m.cut); errno != 0 {
		return errno
	}
	n.record(m.path)
	if isGuest {
		n.guests.register(id, at)
	}
	if m.path == corosyncConf {
		n.readCorosyncConf()
	}
	return 0
}

// applyDelete removes a guest from the list by the name of the deleted entry, even if
// that is a folder, because pmxcfs does the same.
func (n *Node) applyDelete(name string, writer int, mtime uint32) syscall.Errno {
	e, errno := n.tree.remove(name, writer, mtime)
	if errno != 0 {
		return errno
	}
	if e.folder {
		delete(n.locks, name)
	}
	n.record(name)
	if id, _, ok := guestAt(name); ok {
		n.guests.remove(id)
	}
	return 0
}

func (n *Node) applyRename(m *message, writer int) syscall.Errno {
	e := n.tree.lookup(m.path)
	if e == nil {
		return syscall.ENOENT
	}
	fromID, _, fromGuest := guestAt(m.path)
	toID, at, toGuest := guestAt(m.to)
	if !e.folder && toGuest && n.guests.elsewhere(toID, at) && (!fromGuest || fromID != toID) {
		return syscall.EEXIST
	}
	if e.folder && mayBeLock(m.path) {
		return syscall.EACCES
	}
	moved, errno := n.tree.rename(m.path, m.to, writer, m.sent)
	if errno != 0 {
		return errno
	}
	n.record(m.path)
	n.record(m.to)
	if moved.folder {
		return 0
	}
	if fromGuest {
		n.guests.remove(fromID)
	}
	if toGuest {
		n.guests.register(toID, at)
	}
	if m.to == corosyncConf {
		n.readCorosyncConf()
	}
	return 0
}
