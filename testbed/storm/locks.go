package storm

import (
	"slices"
	"strings"
	"time"

	"pveha/internal/store"
)

// locks records the locks of the cluster file system, with the time of the cluster.
type locks struct {
	c    *Cluster
	held map[string]*held // by path
	// rivals holds the previous holder of each lock that another node has taken in a separate
	// replica, as can happen with two_node.
	rivals map[string]*held

	master time.Duration // when the holder of the manager lock last changed
}

// held is an existing lock.
type held struct {
	owner *node
	fresh time.Duration // last refresh
	by    *process      // that made it
	died  time.Duration // when the node went off while it had the watchdog of that process; 0: it did not
	quiet bool          // the node stopped its guests instead of being reset
}

// taken is called when a process has created a directory.
func (l *locks) taken(p *process, path string) {
	if !strings.HasPrefix(path, store.LockPath("ha_")) {
		return
	}
	if l.held == nil {
		l.held, l.rivals = map[string]*held{}, map[string]*held{}
	}
	l.noteRival(p, path)
	l.held[path] = &held{owner: p.node, fresh: l.c.loop.Now(), by: p}
	if path == store.LockPath(store.ManagerLock) {
		l.master = l.c.loop.Now()
	}
	p.log("has taken %s", path)
	l.c.observer.LockTaken(p, path)
}

// refreshed is called when a process has set the time of a directory.
func (l *locks) refreshed(p *process, path string) {
	h := l.held[path]
	if h == nil {
		l.taken(p, path) // the process that created it died before it knew
		return
	}
	if h.owner != p.node {
		p.log("has taken over %s of %s", path, h.owner.name)
	}
	l.noteRival(p, path)
	*h = held{owner: p.node, fresh: l.c.loop.Now(), by: p}
}

func (l *locks) noteRival(p *process, path string) {
	if h := l.held[path]; h != nil && h.owner != p.node {
		l.rivals[path] = new(*h)
	}
}

// doomed reports whether the holder of a lock still has its watchdog open.
func (h *held) doomed() bool {
	m := h.owner.mux
	return m != nil && m.watches(h.by) && !h.quiet
}

// dies is called just before a node goes off.
func (l *locks) dies(n *node) {
	for _, h := range l.held {
		if h.owner == n && h.doomed() {
			h.died = l.c.loop.Now()
		}
	}
}

// silenced is called when a node has stopped all its guests instead of being reset. For the other
// nodes, this is equivalent to the node's death.
func (l *locks) silenced(n *node) {
	if h := l.held[n.lockOf(nameLRM)]; h != nil && h.owner == n && h.doomed() {
		h.died, h.quiet = l.c.loop.Now(), true
	}
}

// removed is called when a process has removed a directory. lock is what was there when it
// sent the call: if the answer is delayed, another node may have taken the lock since.
func (l *locks) removed(p *process, path string, lock *held) {
	if lock == nil {
		return
	}
	if l.held[path] == lock {
		delete(l.held, path)
	}
	p.log("has removed %s", path)
	if path == store.LockPath(store.ManagerLock) {
		l.c.notifier.tell(func(n *node) *daemon { return n.crm })
	}
}

// agentLock returns when a node last refreshed the lock of its LRM, or false if it does
// not hold it.
func (l *locks) agentLock(n *node) (time.Duration, bool) {
	h := l.held[store.LockPath(store.AgentLock(n.name))]
	if h == nil || h.owner != n {
		return 0, false
	}
	return h.fresh, true
}

// holds reports whether a node holds the lock with this name in its copy of the files.
func (l *locks) holds(n *node, name string) bool {
	path := store.LockPath(name)
	h, rival := l.held[path], l.rivals[path]
	apart := h == nil || !slices.Contains(n.emu.Online(), h.owner.name)
	return h != nil && h.owner == n || l.c.history.corosync().TwoNode && apart && rival != nil && rival.owner == n
}

// lockOf returns the path of the lock that a daemon of a node refreshes.
func (n *node) lockOf(daemon string) string {
	if daemon == nameCRM {
		return store.LockPath(store.ManagerLock)
	}
	return store.LockPath(store.AgentLock(n.name))
}
