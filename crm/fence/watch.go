package fence

import (
	"maps"
	"slices"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// Locks shows the stamps of locks. A stamp is the wall clock of the holder at its last
// refresh, and is 0 for a free lock. Every refresh changes it. seen is when this process
// first saw the stamp, by Monotonic. That may be before the call: the environment keeps
// looking while the CRM waits for a write.
type Locks interface {
	AgentLockStamp(node string) (stamp, seen ha.Epoch, err error)
	ManagerLockStamp() (stamp, seen ha.Epoch, err error)
}

// WatchEnv is the environment of a Watch.
type WatchEnv interface {
	Locks
	NodeName() string
	Now() ha.Epoch
	Monotonic() ha.Epoch
}

// Watch observes when other nodes refresh their locks, and when they leave. Every CRM has
// one, because each may have to replace the master. Its times are from the own monotonic
// clock and are taken after the look, so a late look only makes a proof later.
type Watch struct {
	env     WatchEnv
	started ha.Epoch
	met     map[string]bool // nodes that were online at some time since then
	nodes   map[string]*presence
	manager Sighting
}

// presence is what was seen of one node.
type presence struct {
	online bool
	lost   bool     // it was online before
	left   ha.Epoch // when it was first seen offline
	lock   Sighting // of its LRM, since it last joined
}

// Sighting is what was seen of one lock.
type Sighting struct {
	Stamp ha.Epoch
	Since ha.Epoch // when that stamp was first seen: the last refresh was not later
	// Expires is when the lock expires. The looks before and after the refresh limit this
	// estimate, but it uses the wall clocks, and so must never serve as proof of a death.
	Expires ha.Epoch

	looked    ha.Epoch // start of the last look that succeeded
	known     bool
	refreshed bool // the stamp has replaced another
}

// NewWatch returns a watch that has seen nothing.
func NewWatch(env WatchEnv) *Watch {
	return &Watch{env: env, started: env.Monotonic(), met: map[string]bool{}, nodes: map[string]*presence{}}
}

// Forget drops all observations. The CRM calls it when it may have missed something.
func (w *Watch) Forget() {
	clear(w.nodes)
	w.manager = Sighting{}
}

// Update notes which nodes are online, and looks at their locks. It reports whether a node
// has joined or left.
func (w *Watch) Update(members map[string]nodestate.Member) (changed bool) {
	maps.DeleteFunc(w.nodes, func(node string, _ *presence) bool {
		_, configured := members[node]
		return !configured
	})
	for node, m := range members {
		changed = changed || w.nodes[node] == nil || w.nodes[node].online != m.Online
	}
	w.look(&w.manager, w.env.ManagerLockStamp)
	for _, node := range slices.Sorted(maps.Keys(members)) {
		p, online := w.nodes[node], members[node].Online
		if p == nil || online && !p.online {
			p = &presence{online: online, left: w.env.Monotonic()}
			w.nodes[node], w.met[node] = p, w.met[node] || online
		}
		if node != w.env.NodeName() {
			w.look(&p.lock, func() (ha.Epoch, ha.Epoch, error) { return w.env.AgentLockStamp(node) })
		}
		if p.online && !online {
			p.online, p.lost, p.left = false, true, w.env.Monotonic()
		}
	}
	return changed
}

func (w *Watch) look(s *Sighting, read func() (stamp, seen ha.Epoch, err error)) {
	start := w.env.Monotonic()
	stamp, seen, err := read()
	if err != nil {
		return // like a look that was left out
	}
	byWallClocks := start - max(0, w.env.Now()-stamp) // the time of the refresh
	switch {
	case !s.known: // what was seen before a gap in the watch does not count
		*s = Sighting{Stamp: stamp, Since: w.env.Monotonic(), Expires: byWallClocks + ha.LockLifetime, known: true}
	case stamp != s.Stamp:
		expires := min(max(byWallClocks, s.looked), seen) + ha.LockLifetime
		*s = Sighting{Stamp: stamp, Since: seen, Expires: expires, known: true, refreshed: true}
	}
	s.looked = start
}

// Busy reports whether the cluster has a master, so that there are refreshes to observe.
func (w *Watch) Busy() bool { return w.manager.Stamp != 0 }

// Absent reports whether a node is known to be offline, and since when.
func (w *Watch) Absent(node string) (since ha.Epoch, absent bool) {
	if p := w.nodes[node]; p != nil && !p.online {
		return p.left, true
	}
	return 0, false
}

// A status and a lock were left by the same daemon only if their times are close. Both are
// from its wall clock. An LRM writes its status at least every 22 seconds and the master
// every 10. Either may be held up for 8 more by the loss of another node.
const (
	lrmStatusLag    = 32
	masterStatusLag = 20
)

// AgentLock returns what was seen of the lock of a node. lostWith reports that the node was
// lost while its LRM kept this lock and wrote the status with the given time. Only then
// does the promise in that status hold. A node that has joined again since its last refresh
// may have booted, and may have got a running VM before it had a watchdog.
func (w *Watch) AgentLock(node string, written ha.Epoch) (s Sighting, lostWith bool) {
	p := w.nodes[node]
	if p == nil {
		return Sighting{}, false
	}
	return p.lock, p.lock.refreshed && p.lostWith(p.lock) && near(p.lock.Stamp, written, lrmStatusLag)
}

// ManagerLock is the same for the manager lock and the master that wrote a status. pmxcfs
// does not tell who holds a lock. But a master withdraws its promise before it releases the
// lock, and a node that takes the lock in any other way gives it a later stamp.
func (w *Watch) ManagerLock(status *ha.ManagerStatus) (s Sighting, lostWith bool) {
	p := w.nodes[status.MasterNode]
	return w.manager, status.Promise != 0 && p != nil && p.lostWith(w.manager) &&
		near(w.manager.Stamp, status.Timestamp, masterStatusLag)
}

// lostWith reports whether the node was seen to leave, and a lock is as it was then.
func (p *presence) lostWith(lock Sighting) bool {
	return p.lost && lock.Stamp != 0 && lock.Since <= p.left
}

func near(a, b, distance ha.Epoch) bool { return max(a-b, b-a) <= distance }
