package cfsemu

import "syscall"

// lockTimer is what one node knows about the age of a lock: the time, by its own wall
// clock, when it first saw the current state of the lock.
type lockTimer struct {
	seen  uint32
	stamp stamp
}

// startLock restarts the 120 seconds of a lock on this node.
func (db *database) startLock(name string, e *entry) {
	db.locks[name] = lockTimer{db.wall(), e.stamp()}
}

// expired reports whether the lock has expired by the clock of this node. If there is
// no timer for the lock, this starts one.
func (db *database) expired(name string, is stamp) bool {
	now := db.wall()
	t, ok := db.locks[name]
	if !ok || t.stamp != is {
		db.locks[name] = lockTimer{now, is}
		return false
	}
	return now > t.seen && now-t.seen > uint32(LockLifetime.Seconds())
}

// restartLocks gives every lock another 120 seconds. pmxcfs does this when it starts
// and when it has received updates from a group it joined, because it looks old timers
// up under the wrong name.
func (db *database) restartLocks() {
	db.locks = map[string]lockTimer{}
	dir := db.tree.lookup(lockDir)
	if dir == nil {
		return
	}
	for name, e := range dir.entries {
		if e.isDir {
			db.startLock(lockDir+"/"+name, e)
		}
	}
}

// applyUnlock handles the messages caused by utime(0, 0). Only the node with the lowest
// ID in the group decides about the request. All nodes execute the unlock that follows.
func (p *pmxcfs) applyUnlock(m *message, writer int) {
	e := p.db.tree.lookup(m.path)
	if e == nil || !e.isDir || !mayBeLock(m.path) || e.stamp() != m.lock {
		return
	}
	if m.kind == msgUnlock {
		_ = p.db.applyDelete(m.path, writer, m.sent) // if it is not empty it stays, and the caller gets no error
		return
	}
	if len(p.group) == 0 || p.group[0] != p || !p.db.expired(m.path, m.lock) {
		return
	}
	net := p.net
	unlock := func() {
		if p.state == StateRunning && p.quorate && len(p.group) > 0 {
			net.post(&message{kind: msgUnlock, from: p, sent: p.wall(), path: m.path, lock: m.lock})
		}
	}
	if net.cfg.Timing.Unlock <= 0 {
		unlock()
		return
	}
	net.schedule(net.now.Add(net.cfg.Timing.Unlock), unlock)
}

// utime sends the messages for a process's utime. For a lock and time 0 this is a
// request to remove the lock. In addition it always sends the change of the time, which
// fails for a lock.
func (p *pmxcfs) utime(name string, mtime uint32) syscall.Errno {
	e := p.db.tree.lookup(name)
	unlock := e != nil && e.isDir && mtime == 0 && mayBeLock(name)
	if unlock && p.net.cfg.Local && p.db.expired(name, e.stamp()) {
		return p.db.applyDelete(name, p.writer(), p.wall())
	}
	var messages []*message
	if unlock {
		messages = append(messages, &message{kind: msgUnlockRequest, path: name, lock: e.stamp()})
	}
	return p.change(append(messages, &message{kind: msgUtime, path: name, mtime: mtime})...)
}
