package fusemount

import (
	"fmt"
	"sync"
)

const rootID = 1

// inode is a name that the kernel knows by a number. A file has no other identity: the
// inode always means the file that has this name now.
type inode struct {
	id       uint64
	parent   *inode
	name     string // "" if it no longer exists
	lookups  uint64
	children int
	open     int
	hidden   bool // renamed while open; deleted when the last descriptor is closed
	moving   bool // a rename or unlink is in progress
}

type place struct {
	parent uint64
	name   string
}

// paths maps the inode numbers of the kernel to paths.
type paths struct {
	mu     sync.Mutex
	moved  sync.Cond // signalled when an inode is no longer moving
	byID   map[uint64]*inode
	byName map[place]*inode
	last   uint64
	hides  uint32
}

func newPaths() *paths {
	root := &inode{id: rootID, lookups: 1}
	p := &paths{byID: map[uint64]*inode{rootID: root}, byName: map[place]*inode{}, last: rootID}
	p.moved.L = &p.mu
	return p
}

// path returns the path of an inode. It waits while the inode is being moved.
func (p *paths) path(id uint64) (string, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.byID[id]
	for n != nil && n.moving {
		p.moved.Wait()
	}
	return pathOf(n)
}

// child returns the path of a name in a directory.
func (p *paths) child(parent uint64, name string) (string, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	dir, ok := pathOf(p.byID[parent])
	if dir != "" {
		dir += "/"
	}
	return dir + name, ok
}

func pathOf(n *inode) (string, bool) {
	path := ""
	for ; n != nil; n = n.parent {
		if n.id == rootID {
			return path, true
		}
		if n.name == "" {
			return "", false
		}
		if path != "" {
			path = "/" + path
		}
		path = n.name + path
	}
	return "", false
}

// lookup returns the number for a name and counts the reference of the kernel.
func (p *paths) lookup(parent uint64, name string) (uint64, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	dir := p.byID[parent]
	if dir == nil {
		return 0, false
	}
	n := p.byName[place{parent, name}]
	if n == nil {
		p.last++
		n = &inode{id: p.last}
		p.byID[n.id] = n
		p.put(n, dir, name)
	}
	n.lookups++
	return n.id, true
}

func (p *paths) put(n, dir *inode, name string) {
	n.parent, n.name = dir, name
	dir.children++
	p.byName[place{dir.id, name}] = n
}

// take removes an inode from its name.
func (p *paths) take(n *inode) {
	if n.parent == nil {
		return
	}
	key := place{n.parent.id, n.name}
	if p.byName[key] == n {
		delete(p.byName, key)
	}
	parent := n.parent
	n.parent, n.name = nil, ""
	parent.children--
	p.drop(parent)
}

// drop removes an inode that is no longer used.
func (p *paths) drop(n *inode) {
	if n.id != rootID && n.lookups == 0 && n.children == 0 && n.open == 0 && p.byID[n.id] == n {
		delete(p.byID, n.id)
		p.take(n)
	}
}

func (p *paths) forget(id, lookups uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.byID[id]; n != nil {
		n.lookups -= min(lookups, n.lookups)
		p.drop(n)
	}
}

// hold marks a name, if the kernel knows it, as being moved, so that calls that need
// its path wait. The returned function ends this.
func (p *paths) hold(parent uint64, name string) (n *inode, release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n = p.byName[place{parent, name}]
	if n == nil {
		return nil, func() {}
	}
	n.moving = true
	return n, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		n.moving = false
		p.moved.Broadcast()
	}
}

// isOpen reports whether a process has an inode open that is still at its name.
func (p *paths) isOpen(n *inode) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return n != nil && n.open > 0
}

// rename updates the paths after a successful rename.
func (p *paths) rename(from, to place, hide bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old := p.byName[to]; old != nil {
		p.take(old)
	}
	n, dir := p.byName[from], p.byID[to.parent]
	if n == nil || dir == nil {
		return
	}
	dir.children++ // so that it is not removed in the meantime
	p.take(n)
	dir.children--
	p.put(n, dir, to.name)
	n.hidden = n.hidden || hide
}

// remove updates the paths after a name was removed.
func (p *paths) remove(at place) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.byName[at]; n != nil {
		p.take(n)
	}
}

func (p *paths) opened(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.byID[id]; n != nil {
		n.open++
	}
}

// closed counts a closed descriptor. If it was the last one of a hidden file, it
// returns the path of that file.
func (p *paths) closed(id uint64) (hidden string, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.byID[id]
	if n == nil {
		return "", false
	}
	n.open--
	if n.open == 0 && n.hidden {
		n.hidden = false
		hidden, ok = pathOf(n)
	}
	p.drop(n)
	return hidden, ok
}

// hiddenName returns the new name for an open file, in the format of libfuse.
func (p *paths) hiddenName(id uint64) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hides++
	return fmt.Sprintf(".fuse_hidden%08x%08x", uint32(id), p.hides)
}

// placeOf returns the current name of an inode.
func (p *paths) placeOf(id uint64) place {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.byID[id]
	if n == nil || n.parent == nil {
		return place{}
	}
	return place{n.parent.id, n.name}
}
