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
	from   *pmxcfs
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
func (net *network) send(messages ...*message) {
	net.sendTo(slices.Clone(messages[0].from.group), messages)
}

func (net *network) sendTo(group []*pmxcfs, messages []*message) {
	for _, p := range group {
		due := net.now.Add(net.cfg.Timing.Message + p.delay)
		if p.lastDue.After(due) {
			due = p.lastDue
		}
		p.lastDue = due
		for _, m := range messages {
			p.queue = append(p.queue, delivery{m, due})
		}
		if due.After(net.now) {
			net.schedule(due, p.drain)
		}
	}
	for _, p := range group {
		p.drain()
	}
}

// post sends a message that no process waits for, after the waiting ones.
func (net *network) post(m *message) {
	if m.from.corosync.blocked() {
		net.seq++
		m.from.waiting = append(m.from.waiting, &call{messages: []*message{m}, seq: net.seq})
		return
	}
	net.send(m)
}

// drain applies the messages that have reached the node. If a message causes another
// one, this function is called again, and the outer call handles it.
func (p *pmxcfs) drain() {
	if p.draining {
		return
	}
	p.draining = true
	defer func() { p.draining = false }()
	for len(p.queue) > 0 && !p.queue[0].due.After(p.net.now) {
		m := p.queue[0].msg
		p.queue = p.queue[1:]
		p.deliver(m)
	}
}

// flush applies all messages in transit to the node, as corosync does before it reports
// a new membership.
func (p *pmxcfs) flush() {
	for i := range p.queue {
		p.queue[i].due = p.net.now
	}
	p.lastDue = time.Time{}
	p.drain()
}

// dropQueue drops the messages in transit to a node that will not receive them.
func (p *pmxcfs) dropQueue(errno syscall.Errno) {
	for _, d := range p.queue {
		if d.msg.call != nil && d.msg.from == p {
			d.msg.call.fail(errno)
		}
	}
	p.queue, p.lastDue = nil, time.Time{}
}

func (p *pmxcfs) deliver(m *message) {
	if p.failure.deaf {
		if m.call != nil && m.from == p {
			p.failure.undelivered = append(p.failure.undelivered, m.call)
		}
		return
	}
	errno := syscall.EPERM
	if p.quorate {
		errno = p.applyAndStore(m)
	}
	if errno == 0 && p.net.cfg.Journal != nil {
		p.net.cfg.Journal(p.name)
	}
	if m.call != nil && m.from == p {
		m.call.fail(errno)
	}
	p.net.broadcast()
}

// apply carries out a message.
func (p *pmxcfs) apply(m *message) syscall.Errno {
	if m.kind == msgUnlockRequest || m.kind == msgUnlock {
		p.applyUnlock(m, m.from.writer())
		return 0
	}
	errno := p.db.apply(m)
	if errno == 0 && (m.kind == msgWrite && m.path == corosyncConf || m.to == corosyncConf) {
		p.readCorosyncConf()
	}
	return errno
}
