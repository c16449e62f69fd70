package cfsemu

import (
	"maps"
	"slices"
	"strings"
	"syscall"
)

// entry is a file or directory in one copy of the tree. The data of a file is never
// changed in place, so copies share it.
type entry struct {
	name    string
	isDir   bool
	entries map[string]*entry // for a directory
	inode   uint64            // version of the tree when the entry was created
	version uint64            // version of the tree at the last change
	writer  int               // ID of the node that made the last change
	mtime   uint32
	size    int64
	// data is nil for an empty file. A file without data but with a size above 0 was
	// extended by truncate from nothing; reading it crashes pmxcfs.
	data []byte
}

// stamp identifies a state of a lock directory, like the checksum in pmxcfs.
type stamp struct {
	inode, version uint64
	writer         int
	mtime          uint32
}

func (e *entry) stamp() stamp { return stamp{e.inode, e.version, e.writer, e.mtime} }

func (e *entry) poisoned() bool { return !e.isDir && e.size > 0 && e.data == nil }

func (e *entry) clone() *entry {
	c := *e
	if e.isDir {
		c.entries = make(map[string]*entry, len(e.entries))
		for name, child := range e.entries {
			c.entries[name] = child.clone()
		}
	}
	return &c
}

func (e *entry) walk(visit func(*entry)) {
	visit(e)
	for _, name := range slices.Sorted(maps.Keys(e.entries)) {
		e.entries[name].walk(visit)
	}
}

func newDir(name string) *entry {
	return &entry{name: name, isDir: true, entries: map[string]*entry{}}
}

// tree is one copy of the files.
type tree struct {
	root *entry // its version, mtime and writer are those of the last change
}

func newTree() *tree { return &tree{root: newDir("")} }

func (t *tree) clone() *tree { return &tree{root: t.root.clone()} }

func (t *tree) same(o *tree) bool { return t.root.stamp() == o.root.stamp() }

// newer reports whether t wins over o when nodes meet again.
func (t *tree) newer(o *tree) bool {
	if t.root.version != o.root.version {
		return t.root.version > o.root.version
	}
	return t.root.mtime > o.root.mtime
}

// lookup returns nil if there is no such entry.
func (t *tree) lookup(name string) *entry {
	e := t.root
	for part := range strings.SplitSeq(name, "/") {
		if part == "" {
			continue
		}
		e = e.entries[part]
		if e == nil {
			return nil
		}
	}
	return e
}

func splitPath(name string) (dir, base string) {
	if i := strings.LastIndexByte(name, '/'); i >= 0 {
		return name[:i], name[i+1:]
	}
	return "", name
}

// parent returns the directory for name, whether or not name exists.
func (t *tree) parent(name string) (parent *entry, base string, errno syscall.Errno) {
	dir, base := splitPath(name)
	parent = t.lookup(dir)
	switch {
	case parent == nil:
		return nil, "", syscall.ENOENT
	case !parent.isDir:
		return nil, "", syscall.ENOTDIR
	case base == "", base == ".", base == "..":
		return nil, "", syscall.EACCES
	}
	return parent, base, 0
}

// touch increments the version of the tree and records the writer.
func (t *tree) touch(writer int, mtime uint32) {
	t.root.version++
	t.root.writer = writer
	t.root.mtime = mtime
}

func (t *tree) sign(e *entry, mtime uint32) {
	e.version, e.writer, e.mtime = t.root.version, t.root.writer, mtime
}

func (t *tree) mkdir(name string, writer int, mtime uint32) (*entry, syscall.Errno) {
	parent, base, errno := t.parent(name)
	if errno != 0 {
		return nil, errno
	}
	if parent.entries[base] != nil {
		return nil, syscall.EEXIST
	}
	t.touch(writer, mtime)
	e := newDir(base)
	e.inode = t.root.version
	t.sign(e, mtime)
	parent.entries[base] = e
	return e, 0
}

func (t *tree) create(name string, writer int, mtime uint32) syscall.Errno {
	parent, base, errno := t.parent(name)
	if errno != 0 {
		return errno
	}
	if e := parent.entries[base]; e != nil {
		if e.isDir {
			return syscall.ENOTDIR
		}
		return syscall.EEXIST
	}
	t.touch(writer, mtime)
	e := &entry{name: base, inode: t.root.version}
	t.sign(e, mtime)
	parent.entries[base] = e
	return 0
}

// write stores data at offset. With cut the file ends after the data.
func (t *tree) write(name string, writer int, mtime uint32, data []byte, offset uint32, cut bool) syscall.Errno {
	if int64(offset)+int64(len(data)) > MaxFileSize {
		return syscall.EFBIG
	}
	parent, base, errno := t.parent(name)
	if errno != 0 {
		return errno
	}
	e := parent.entries[base]
	switch {
	case e == nil:
		return syscall.ENOENT
	case e.isDir:
		return syscall.ENOTDIR
	}
	t.touch(writer, mtime)
	t.sign(e, mtime)
	size := int64(offset) + int64(len(data))
	if e.data == nil && len(data) == 0 {
		e.size = size // if this extends the file, reading it will crash pmxcfs
		return 0
	}
	if e.data != nil && size <= e.size && !cut {
		size = e.size
	}
	stored := make([]byte, size)
	copy(stored, e.data)
	copy(stored[offset:], data)
	if size == 0 {
		stored = nil
	}
	e.size, e.data = size, stored
	return 0
}

func (t *tree) utime(name string, writer int, mtime uint32) (*entry, syscall.Errno) {
	parent, base, errno := t.parent(name)
	if errno != 0 {
		return nil, errno
	}
	e := parent.entries[base]
	if e == nil {
		return nil, syscall.ENOENT
	}
	if isLock(name, e) && (mtime < e.mtime || e.writer != writer) {
		return nil, syscall.EACCES
	}
	t.touch(writer, mtime)
	t.sign(e, mtime)
	return e, 0
}

func (t *tree) remove(name string, writer int, mtime uint32) (*entry, syscall.Errno) {
	parent, base := t.lookupParent(name)
	if parent == nil || parent.entries[base] == nil {
		return nil, syscall.ENOENT
	}
	e := parent.entries[base]
	if len(e.entries) > 0 {
		return nil, syscall.ENOTEMPTY
	}
	t.touch(writer, mtime)
	delete(parent.entries, base)
	return e, 0
}

func (t *tree) lookupParent(name string) (parent *entry, base string) {
	dir, base := splitPath(name)
	return t.lookup(dir), base
}

// rename moves an entry. As in pmxcfs, the target is deleted first, so it is lost even
// if the source then cannot be moved.
func (t *tree) rename(from, to string, writer int, mtime uint32) (*entry, syscall.Errno) {
	source, fromBase := t.lookupParent(from)
	if source == nil || source.entries[fromBase] == nil {
		return nil, syscall.ENOENT
	}
	e := source.entries[fromBase]
	target, toBase, errno := t.parent(to)
	if errno != 0 {
		return nil, errno
	}
	if old := target.entries[toBase]; old != nil {
		if len(old.entries) > 0 {
			return nil, syscall.ENOTEMPTY
		}
		delete(target.entries, toBase)
	}
	if len(e.entries) > 0 {
		return nil, syscall.ENOTEMPTY
	}
	delete(source.entries, fromBase)
	t.touch(writer, mtime)
	moved := *e
	moved.name = toBase
	t.sign(&moved, mtime)
	target.entries[toBase] = &moved
	return &moved, 0
}

// usage counts files and bytes for statfs.
func (t *tree) usage() (files int, bytes int64) {
	t.root.walk(func(e *entry) {
		files++
		bytes += e.size
	})
	return files, bytes
}

const lockDir = "priv/lock"

// isLock reports whether e, at name, is a lock: a directory directly inside the directory for
// locks.
func isLock(name string, e *entry) bool {
	dir, _ := splitPath(name)
	return dir == lockDir && e.isDir
}

// mayBeLock reports whether renames and unlock requests treat the directory at name as a
// lock. This includes deeper directories.
func mayBeLock(name string) bool {
	return strings.HasPrefix(name, lockDir+"/") && len(name) > len(lockDir)+1
}

// private reports whether only root may read a path.
func private(name string) bool {
	if name == "priv" || strings.HasPrefix(name, "priv/") {
		return true
	}
	rest, ok := strings.CutPrefix(name, "nodes/")
	if !ok {
		return false
	}
	_, inside, ok := strings.Cut(rest, "/")
	return ok && (inside == "priv" || strings.HasPrefix(inside, "priv/"))
}
