package cfsemu

import (
	"syscall"
	"time"
)

// pmxcfs is the daemon of a node: its place in the groups of corosync, the messages that it sends and
// receives, and the parts that they change.
type pmxcfs struct {
	*host
	corosync *corosync
	state    State
	run      int // counts its ends
	started  int64

	link          int       // changes when it gets or loses a connection to corosync
	detached      bool      // it has none
	tried         time.Time // when it failed to make one
	quorate       bool      // as it knows it
	outside       bool      // it has left the group of the files
	group         []*pmxcfs // that of the files
	statusMembers []member  // the group of the status
	unsynced      bool      // a group has changed, and its members have not compared their data yet

	busyOnce bool // the first call after a stop of corosync returns EBUSY
	waiting  []*call
	leaving  []*call    // refused calls, which return a moment later
	unseen   []*message // that only this node has received
	delay    time.Duration
	queue    []delivery
	lastDue  time.Time
	draining bool

	diskFull bool
	failure  databaseFailure

	db     database
	status statusStore
	vfs    vfs
}

// joinWhenReady adds a started pmxcfs to the group when it is ready.
func (p *pmxcfs) joinWhenReady() {
	at, run := p.net.now.Add(p.net.cfg.Timing.Start), p.run
	if !at.After(p.net.now) {
		p.join()
		return
	}
	p.net.schedule(at, func() {
		if p.state == StateStarting && p.run == run {
			p.join()
		}
	})
}

// join adds a started pmxcfs to the group.
func (p *pmxcfs) join() {
	p.state = StateRunning
	p.load()
	if p.net.cfg.Local {
		p.net.form()
		return
	}
	if p.corosync.running && !p.corosync.accepts.After(p.net.now) {
		p.attach()
	} else {
		p.detach(p.net.now)
		p.connectLater()
	}
	p.net.regroup()
	p.net.broadcast()
}

// load starts a new process of pmxcfs from the data on the node's disk. All state in
// memory is lost.
func (p *pmxcfs) load() {
	net := p.net
	p.started = int64(p.wall())
	p.db.load()
	p.status = statusStore{
		host: p.host, kv: kvStore{}, otherKV: map[int]kvStore{}, ips: map[int]string{}, online: map[int]bool{}, rrd: map[string]rrdEntry{},
	}
	p.vfs = vfs{pmxcfs: p, texts: map[string]string{}}
	p.busyOnce = false
	p.queue, p.waiting, p.lastDue, p.group = nil, nil, time.Time{}, nil
	if !net.cfg.Local {
		p.status.confVersion = uint64(len(net.nodes))
		p.readCorosyncConf()
	}
	p.status.log.insert(p.status.newEntry("root", "cluster", p.pid(), 6, "starting cluster log"))
}

// pid returns an invented process ID.
func (p *pmxcfs) pid() uint32 { return uint32(1000*p.id + p.run%1000) }

// leave removes a stopping pmxcfs from its group. Corosync reports this to the others
// at once.
func (p *pmxcfs) leave(state State) {
	p.state = state
	p.run++
	p.dropQueue(syscall.ECONNABORTED)
	p.failWaiting(syscall.ECONNABORTED)
	p.forgetFailure()
	p.group, p.statusMembers, p.unseen = nil, nil, nil
	p.link++
	p.net.regroup()
	p.net.broadcast()
}

func (p *pmxcfs) member() bool { return p.state == StateRunning && p.quorate && !p.outside }

// ready waits until pmxcfs on the node answers, or returns the error of the kernel.
func (p *pmxcfs) ready() syscall.Errno {
	p.net.wait(time.Time{}, func() bool { return p.state != StateStarting })
	switch {
	case p.net.closed, p.state == StateCrashed:
		return syscall.ENOTCONN
	case p.state == StateStopped:
		return syscall.ENOENT
	case p.state == StateStarting, p.state == StateRunning:
	}
	return 0
}

// change sends messages that change the files, and waits for the result of the last
// one.
func (p *pmxcfs) change(messages ...*message) syscall.Errno {
	net := p.net
	last := messages[len(messages)-1]
	for _, m := range messages {
		m.from, m.sent = p, p.wall()
	}
	if net.cfg.Local {
		return p.apply(last)
	}
	if !p.quorate {
		if p.busyOnce {
			p.busyOnce = false
			return syscall.EBUSY
		}
		return syscall.EACCES
	}
	if p.outside && !p.failure.deaf {
		return syscall.EBUSY
	}
	net.seq++
	waits := &call{messages: messages, seq: net.seq}
	last.call = waits
	switch {
	case p.failure.deaf:
		p.failure.undelivered = append(p.failure.undelivered, waits)
	case p.corosync.muted():
		p.unseen = append(p.unseen, messages...)
		net.sendTo([]*pmxcfs{p}, messages)
	case p.corosync.blocked():
		p.waiting = append(p.waiting, waits)
	default:
		net.send(messages...)
	}
	net.wait(time.Time{}, func() bool { return waits.done })
	if !waits.done {
		return syscall.ENOTCONN // the cluster was closed
	}
	return waits.errno
}

// refuseWaiting ends the pending calls on a node that has lost quorum. The first
// message is delivered and refused. The others never come back, which is noticed when
// pmxcfs has left its group (dcdb_deliver in its dcdb.c).
func (p *pmxcfs) refuseWaiting() {
	if len(p.waiting) == 0 {
		return
	}
	first, others := p.waiting[0], p.waiting[1:]
	p.waiting = nil
	first.fail(syscall.EPERM)
	p.leaveGroup()
	refuse := func() {
		for _, call := range others {
			call.fail(syscall.EBUSY)
		}
		p.net.broadcast()
	}
	if p.net.cfg.Timing.Leave <= 0 {
		refuse()
		return
	}
	p.leaving = others
	p.net.schedule(p.net.now.Add(p.net.cfg.Timing.Leave), func() {
		p.leaving = nil
		refuse()
	})
	p.net.broadcast()
}

// failWaiting ends all pending calls.
func (p *pmxcfs) failWaiting(errno syscall.Errno) {
	for _, call := range append(p.waiting, p.leaving...) {
		call.fail(errno)
	}
	p.waiting, p.leaving = nil, nil
	p.failUndelivered(errno)
}
