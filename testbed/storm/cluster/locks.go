package cluster

import (
	"slices"
	"strings"
	"time"

	"pveha/internal/store"
)

// locks records the locks of the cluster file system, with the time of the cluster.
type locks struct {
	c    *Cluster
	Held map[string]*HeldLock // by path
	// otherHolders holds the previous holder of each lock that another node has taken in a separate
	// replica, as can happen with two_node.
	otherHolders map[string]*HeldLock
	// rolledBack holds the last refresh of each agent lock that a join has taken from its node, until a process
	// takes the lock again.
	rolledBack map[string]time.Duration

	Master time.Duration // when the holder of the manager lock last changed
}

// HeldLock is an existing lock.
type HeldLock struct {
	Owner         *Node
	Refreshed     time.Duration // last refresh
	By            *Process      // that made it
	Died          time.Duration // when the node went off while it had the watchdog of that process; 0: it did not
	guestsStopped bool          // the node stopped its guests instead of being reset
}

// taken is called when a process has created a directory.
func (l *locks) taken(p *Process, path string) {
	if !strings.HasPrefix(path, store.LockPath("ha_")) {
		return
	}
	if l.Held == nil {
		l.Held, l.otherHolders = map[string]*HeldLock{}, map[string]*HeldLock{}
		l.rolledBack = map[string]time.Duration{}
	}
	delete(l.rolledBack, path)
	l.noteOtherHolder(p, path)
	l.Held[path] = &HeldLock{Owner: p.Host, Refreshed: l.c.Loop.Now(), By: p}
	if path == store.LockPath(store.ManagerLock) {
		l.Master = l.c.Loop.Now()
	}
	p.Printf("has taken %s", path)
	p.reach(AfterLock)
	l.c.Observer.LockTaken(p, path)
}

// refreshed is called when a process has set the time of a directory.
func (l *locks) refreshed(p *Process, path string) {
	h := l.Held[path]
	if h == nil {
		l.taken(p, path) // the process that created it died before it knew
		return
	}
	if h.Owner != p.Host {
		p.Printf("has taken over %s of %s", path, h.Owner.Name)
		l.noteRollback(p, path, h)
	}
	l.noteOtherHolder(p, path)
	*h = HeldLock{Owner: p.Host, Refreshed: l.c.Loop.Now(), By: p}
	p.reach(AfterLock)
}

// noteRollback is called when a process has refreshed a lock that another node held last. pmxcfs allows a refresh only to
// the node that its files name. So if both nodes are members, a join has brought back the files of an earlier holder.
func (l *locks) noteRollback(p *Process, path string, last *HeldLock) {
	delete(l.rolledBack, path)
	wasHeldByItsNode := path == last.Owner.LockOf(NameLRM)
	if wasHeldByItsNode && slices.Contains(p.Host.Emu.Online(), last.Owner.Name) {
		l.rolledBack[path] = last.Refreshed
	}
}

func (l *locks) noteOtherHolder(p *Process, path string) {
	if h := l.Held[path]; h != nil && h.Owner != p.Host {
		l.otherHolders[path] = new(*h)
	}
}

// HasOpenWatchdog reports whether the holder of a lock still has its watchdog open.
func (h *HeldLock) HasOpenWatchdog() bool {
	m := h.Owner.Mux
	return m != nil && m.watches(h.By) && !h.guestsStopped
}

// dies is called just before a node goes off.
func (l *locks) dies(n *Node) {
	for _, h := range l.Held {
		if h.Owner == n && h.HasOpenWatchdog() {
			h.Died = l.c.Loop.Now()
		}
	}
}

// stoppedGuests is called when a node has stopped all its guests instead of being reset. For the other
// nodes, this is equivalent to the node's death.
func (l *locks) stoppedGuests(n *Node) {
	if h := l.Held[n.LockOf(NameLRM)]; h != nil && h.Owner == n && h.HasOpenWatchdog() {
		h.Died, h.guestsStopped = l.c.Loop.Now(), true
	}
}

// removed is called when a process has removed a directory. lock is what was there when it
// sent the call: if the answer is delayed, another node may have taken the lock since.
func (l *locks) removed(p *Process, path string, lock *HeldLock) {
	if lock == nil {
		return
	}
	if l.Held[path] == lock {
		delete(l.Held, path)
	}
	p.Printf("has removed %s", path)
	if path == store.LockPath(store.ManagerLock) {
		l.c.notifier.wake(func(n *Node) *Daemon { return n.CRM })
	}
}

// AgentLock returns when a node last refreshed the lock of its LRM, or false if it does
// not hold it. A rollback does not undo a refresh, whether it removes the lock or returns it to an earlier holder.
func (l *locks) AgentLock(n *Node) (time.Duration, bool) {
	path := n.LockOf(NameLRM)
	if refreshed, ok := l.rolledBack[path]; ok {
		return refreshed, true
	}
	h := l.Held[path]
	if h == nil || h.Owner != n {
		return 0, false
	}
	return h.Refreshed, true
}

// Holds reports whether a node holds the lock with this name in its copy of the files.
func (l *locks) Holds(n *Node, name string) bool {
	path := store.LockPath(name)
	h, otherHolder := l.Held[path], l.otherHolders[path]
	apart := h == nil || !slices.Contains(n.Emu.Online(), h.Owner.Name)
	return h != nil && h.Owner == n || l.c.Scenario.CorosyncSettings().TwoNode && apart && otherHolder != nil && otherHolder.Owner == n
}

// LockOf returns the path of the lock that a daemon of a node refreshes.
func (n *Node) LockOf(daemon string) string {
	if daemon == NameCRM {
		return store.LockPath(store.ManagerLock)
	}
	return store.LockPath(store.AgentLock(n.Name))
}
