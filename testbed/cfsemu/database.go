package cfsemu

import "syscall"

// database is one node's copy of the files, with what pmxcfs derives from their changes.
type database struct {
	*host
	tree     *tree // only this is on the disk
	locks    map[string]lockTimer
	guests   guestList
	counters map[string]uint32
	vmlist   string
	vmlistOf uint32 // the version of the guests in that text
}

// load begins anew from the tree.
func (db *database) load() {
	*db = database{host: db.host, tree: db.tree, counters: map[string]uint32{}}
	db.tree.root.walk(func(e *entry) {
		if e.poisoned() {
			e.size = 0
		}
	})
	db.replaced()
}

// replaced counts a change of all files, and derives the rest from the new tree.
func (db *database) replaced() {
	for _, name := range countedPaths {
		db.counters[name]++
	}
	db.guests.rebuild(db.tree)
	db.restartLocks()
}

// apply changes the files, counters and lock timers of the node. All nodes apply the
// same messages in the same way.
func (db *database) apply(m *message) syscall.Errno {
	writer := m.from.writer()
	switch m.kind {
	case msgWrite:
		return db.applyWrite(m, writer)
	case msgCreate:
		id, at, isGuest := guestAt(m.path)
		if isGuest && db.guests.elsewhere(id, at) {
			return syscall.EEXIST
		}
		if errno := db.tree.create(m.path, writer, m.sent); errno != 0 {
			return errno
		}
		db.record(m.path)
		if isGuest {
			db.guests.register(id, at)
		}
	case msgMkdir:
		e, errno := db.tree.mkdir(m.path, writer, m.sent)
		if errno != 0 {
			return errno
		}
		if dir, _ := splitPath(m.path); dir == lockDir {
			db.startLock(m.path, e)
		}
	case msgDelete:
		return db.applyDelete(m.path, writer, m.sent)
	case msgRename:
		return db.applyRename(m, writer)
	case msgUtime:
		e, errno := db.tree.utime(m.path, writer, m.mtime)
		if errno != 0 {
			return errno
		}
		db.record(m.path)
		if isLock(m.path, e) {
			db.startLock(m.path, e)
		}
	case msgUnlockRequest, msgUnlock: // these depend on the group
	}
	return 0
}

func (db *database) applyWrite(m *message, writer int) syscall.Errno {
	id, at, isGuest := guestAt(m.path)
	if isGuest && db.guests.elsewhere(id, at) {
		return syscall.EEXIST
	}
	if errno := db.tree.write(m.path, writer, m.sent, m.data, m.offset, m.cut); errno != 0 {
		return errno
	}
	db.record(m.path)
	if isGuest {
		db.guests.register(id, at)
	}
	return 0
}

// applyDelete removes a guest from the list by the name of the deleted entry, even if
// that is a directory, because pmxcfs does the same.
func (db *database) applyDelete(name string, writer int, mtime uint32) syscall.Errno {
	e, errno := db.tree.remove(name, writer, mtime)
	if errno != 0 {
		return errno
	}
	if e.isDir {
		delete(db.locks, name)
	}
	db.record(name)
	if id, _, ok := guestAt(name); ok {
		db.guests.remove(id)
	}
	return 0
}

func (db *database) applyRename(m *message, writer int) syscall.Errno {
	e := db.tree.lookup(m.path)
	if e == nil {
		return syscall.ENOENT
	}
	fromID, _, fromGuest := guestAt(m.path)
	toID, at, toGuest := guestAt(m.to)
	if !e.isDir && toGuest && db.guests.elsewhere(toID, at) && (!fromGuest || fromID != toID) {
		return syscall.EEXIST
	}
	if e.isDir && mayBeLock(m.path) {
		return syscall.EACCES
	}
	moved, errno := db.tree.rename(m.path, m.to, writer, m.sent)
	if errno != 0 {
		return errno
	}
	db.record(m.path)
	db.record(m.to)
	if moved.isDir {
		return 0
	}
	if fromGuest {
		db.guests.remove(fromID)
	}
	if toGuest {
		db.guests.register(toID, at)
	}
	return 0
}

func (db *database) record(name string) {
	if _, ok := db.counters[name]; ok {
		db.counters[name]++
	}
}
