package fence

import (
	"maps"

	"pveha/internal/ha"
)

// MembersVersion changes with every change of the membership, even with one that is undone at
// once.
type MembersVersion struct {
	Start   int64 `json:"start"` // of the local pmxcfs, whose restart resets Changes
	Changes int64 `json:"changes"`
}

// Sample is what a CRM has read of the members and the locks at one time. A stamp is the wall clock of a
// lock's holder at the last refresh that reached this node, and is 0 for a free lock.
type Sample struct {
	Members Members
	At      ha.Instant          // after the members were read, and before the stamps
	Manager *ha.Epoch           // the stamp of the manager lock; nil if it could not be read
	Wall    ha.Epoch            // the wall clock after that
	Agents  map[string]ha.Epoch // the stamps of offline nodes that could be read
	Version VersionSample       // read last, and only if a node is offline
}

// VersionSample is the version of the membership as it was read between two times.
type VersionSample struct {
	MembersVersion
	Known        bool
	Began, Ended ha.Instant
}

// Watch measures how long other nodes have been offline. Every CRM has one, because each may have
// to replace the master. It uses the local monotonic clock, and takes its times so that a late
// sample can only delay a fencing.
type Watch struct {
	self       string
	started    ha.Instant
	seenOnline map[string]bool     // nodes that were online at some time since then
	joinedAt   map[string]ha.Epoch // since when each was last seen online without a break, by the wall clock
	members    Members
	away       map[string]*absence
	deleted    map[string]bool // nodes that were seen to leave, and are no longer part of the cluster
	stable     stableInterval
	changes    changeCounter
	manager    managerLock
}

// stableInterval is a time in which the membership has not changed.
type stableInterval struct {
	version     MembersVersion
	known       bool
	from, until ha.Instant
}

// absence is what was seen of an offline node.
type absence struct {
	since          ha.Instant  // when it was first seen offline
	lost           bool        // it was online before
	agent, manager LockHistory // of its own lock, and of the manager lock
}

// LockHistory is what was seen of a lock since a node left.
type LockHistory struct {
	Stamp ha.Epoch
	// Expires is a time before which the manager lock does not expire. Until a refresh has been
	// observed it is derived from wall clocks, so it must never be used to conclude that a node is
	// fenced.
	Expires ha.Instant

	known, changed bool
}

func (s *LockHistory) note(stamp ha.Epoch) {
	if s.known && stamp != s.Stamp {
		s.changed = true
	}
	s.Stamp = stamp
	s.known = true
}

// managerLock is the last sample at the manager lock that succeeded.
type managerLock struct {
	stamp           ha.Epoch
	known           bool
	looked, expires ha.Instant
}

// NewWatch returns the watch of a node that has seen nothing.
func NewWatch(self string, now ha.Instant) *Watch {
	return &Watch{self: self, started: now, seenOnline: map[string]bool{}, joinedAt: map[string]ha.Epoch{}, away: map[string]*absence{}, deleted: map[string]bool{}}
}

// Forget drops all observations. The CRM calls it when it may have missed something.
func (w *Watch) Forget() {
	clear(w.away)
	clear(w.deleted)
	w.members, w.stable, w.manager = nil, stableInterval{}, managerLock{}
}

// Update notes which nodes are online, and the locks of the others. It reports whether
// a node has joined or left.
func (w *Watch) Update(look Sample) (changed bool) {
	members := look.Members
	changed = !maps.Equal(w.members, members)
	w.noteDeleted(members)
	maps.DeleteFunc(w.away, func(node string, _ *absence) bool {
		m, configured := members[node]
		return m.Online || !configured
	})
	for node, m := range members {
		w.seenOnline[node] = w.seenOnline[node] || m.Online
		if m.Online && !w.members[node].Online {
			w.joinedAt[node] = look.Wall
		}
		if !m.Online && w.away[node] == nil {
			w.away[node] = &absence{since: look.At, lost: w.members[node].Online}
		}
	}
	w.members = maps.Clone(members)
	if changed {
		w.stable = stableInterval{}
	}
	if look.Manager != nil {
		w.manager.note(*look.Manager, look.At, look.Wall)
	}
	for node, a := range w.away {
		if stamp, read := look.Agents[node]; read {
			a.agent.note(stamp)
		}
		if look.Manager != nil {
			a.manager.note(w.manager.stamp)
			a.manager.Expires = w.manager.expires
		}
	}
	w.ConfirmStable(look.Version)
	w.countChanges(look.Version.Ended)
	return changed
}

// noteDeleted is called before the absence of a deleted node is dropped. A node may leave and be deleted between
// two samples.
func (w *Watch) noteDeleted(members Members) {
	for node, last := range w.members {
		w.deleted[node] = last.Online || w.wasLost(node)
	}
	maps.DeleteFunc(w.deleted, func(node string, _ bool) bool {
		_, configured := members[node]
		return configured
	})
}

func (m *managerLock) note(stamp ha.Epoch, at ha.Instant, wall ha.Epoch) {
	switch {
	case !m.known:
		m.expires = at.Add(-max(0, wall.Sub(stamp))) + ha.LockLifetime
	case stamp != m.stamp:
		m.expires = m.looked + ha.LockLifetime // the refresh came after the last sample
	}
	m.stamp, m.known, m.looked = stamp, true, at
}

// ConfirmStable reports whether the membership has not changed since the last sample.
func (w *Watch) ConfirmStable(look VersionSample) bool {
	switch {
	case !look.Known:
		return false // like a sample that was left out
	case w.stable.known && look.MembersVersion == w.stable.version:
		w.stable.until = max(look.Began, w.stable.from)
		return true
	}
	w.stable = stableInterval{version: look.MembersVersion, known: true, from: look.Ended, until: look.Ended}
	return false
}

// StableInterval returns the time in which the offline nodes have certainly been away without a break. It
// begins at the last change of the membership: that may have been the return of any of them, too
// short to be seen and long enough for a refresh.
func (w *Watch) StableInterval(now ha.Instant) (from, until ha.Instant) {
	if !w.stable.known {
		return now, now
	}
	return w.stable.from, w.stable.until
}

// Members returns the members at the last sample.
func (w *Watch) Members() Members { return w.members }

// HasMaster reports whether the cluster has a master, so that lost nodes matter.
func (w *Watch) HasMaster() bool { return w.manager.stamp != 0 }

// Absent reports whether a node is known to be offline, and since when.
func (w *Watch) Absent(node string) (since ha.Instant, absent bool) {
	if a := w.away[node]; a != nil {
		return a.since, true
	}
	return 0, false
}

// wasLost reports whether an offline node was online before.
func (w *Watch) wasLost(node string) bool { return w.away[node] != nil && w.away[node].lost }

// LeftAfter reports whether a node was seen to leave, and wrote a status with this time since it had last
// joined. An older one may be from before a boot.
func (w *Watch) LeftAfter(node string, written ha.Epoch) bool {
	seenToLeave := w.wasLost(node) || w.deleted[node]
	return seenToLeave && w.JoinedBefore(node, written)
}

// JoinedBefore reports whether a node was seen online, and has not been seen to join since it wrote a status with this time.
func (w *Watch) JoinedBefore(node string, written ha.Epoch) bool {
	return w.seenOnline[node] && written > w.joinedAt[node]
}

// A status and a lock were left by the same daemon only if their times are close. Both are
// from its wall clock. An LRM writes its status at least every 22 seconds and the master
// every 10. Either may be held up for 8 more by the loss of another node.
const (
	lrmStatusLag    = 32
	masterStatusLag = 20
)

// AgentLock returns what was observed of the lock of an offline node. lostWith reports that the
// node was lost while the LRM that wrote the status with the given time held this lock. Only then
// does the self-fencing timeout in that status apply.
func (w *Watch) AgentLock(node string, written ha.Epoch) (s LockHistory, lostWith bool) {
	a := w.away[node]
	if a == nil {
		return LockHistory{}, false
	}
	return a.agent, a.lostWith(a.agent, written, lrmStatusLag)
}

// ManagerLock is the same as [Watch.AgentLock] for the manager lock and the master that wrote a status. pmxcfs
// does not tell who holds a lock. But a master withdraws its self-fencing timeout before it releases the
// lock, and a node that takes the lock in any other way gives it a later stamp.
func (w *Watch) ManagerLock(status *ha.ManagerStatus) (s LockHistory, lostWith bool) {
	a := w.away[status.MasterNode]
	if a == nil {
		return LockHistory{}, false
	}
	return a.manager, status.Promise != 0 && a.lostWith(a.manager, status.Timestamp, masterStatusLag)
}

// lostWith reports whether the node was seen to leave, and a lock is as it was then. A node that
// is shown as offline and still refreshes it has not really left.
func (a *absence) lostWith(lock LockHistory, written ha.Epoch, lag ha.Seconds) bool {
	heldSinceThen := lock.Stamp != 0 && !lock.changed
	bySameDaemon := max(lock.Stamp.Sub(written), written.Sub(lock.Stamp)) <= lag
	return a.lost && heldSinceThen && bySameDaemon
}
