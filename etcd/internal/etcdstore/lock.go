package etcdstore

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"pveha/internal/store"
)

// lock consists of two keys: the holder, and a stamp that each refresh rewrites.
//
// The holder must consider the lock expired before any other process does. It therefore measures the
// lifetime from before it sends a refresh, whereas every other process measures from the moment it sees
// that refresh, which is always later. A process that has just started measures from its start.
type lock struct {
	s     *shared
	name  string
	calls sync.Mutex // serializes calls, and guards the next three fields
	// firstSeen is the stamp entry from when Stamp first returned its current value. refused is the
	// stamp entry seen by the last attempt that found the lock held.
	firstSeen, refused entry
	refreshed          bool // another node refreshed the lock between two attempts

	mu    sync.Mutex
	until time.Duration // when this process's hold expires, on the boot clock
	kept  time.Duration // when another node's hold expires
}

// NodeLock implements [store.Locks].
func (s *Store) NodeLock(name string) store.Lock {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.locks[name] == nil {
		s.locks[name] = &lock{s: s.shared, name: name}
	}
	return s.locks[name]
}

func (l *lock) Left() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(0, l.until-l.s.cfg.Clock.Boot())
}

func (l *lock) HeldElsewhere() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.s.cfg.Clock.Boot() < l.kept
}

func (l *lock) note(until, kept time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.until, l.kept = until, kept
}

func (l *lock) expired(stamp entry) bool {
	return l.s.cfg.Clock.Boot()-stamp.seen > store.LockLifetime
}

func (l *lock) Take(ctx context.Context) error { return l.take(ctx, l.expired) }

func (l *lock) TakeOver(ctx context.Context) error {
	return l.take(ctx, func(stamp entry) bool { return l.expired(stamp) || !l.seenRefreshed(stamp) })
}

func (l *lock) seenRefreshed(stamp entry) bool {
	return l.refused.exists() && (l.refreshed || stamp.revision != l.refused.revision)
}

// Break takes the lock from its holder if the stamp still has the value want. It also compares the
// revision, because a lock that was released and taken again can have the same value.
func (l *lock) Break(ctx context.Context, want int64) error {
	return l.take(ctx, func(stamp entry) bool {
		return seconds(stamp) == want && (seconds(l.firstSeen) != want || l.firstSeen.revision == stamp.revision)
	})
}

// take refreshes the lock, or acquires it if it is free or mayTake allows a takeover. If this
// process believes that it holds the lock but has lost it, take returns ErrHeld even if the lock is
// free again, so that the loss is not hidden.
func (l *lock) take(ctx context.Context, mayTake func(stamp entry) bool) error {
	l.calls.Lock()
	defer l.calls.Unlock()
	clock, node := l.s.cfg.Clock, l.s.cfg.Node
	began, refreshing := clock.Boot(), l.Left() > 0
	var holder, stamp entry
	err := l.s.asMember(ctx, func(t *txn) error {
		holder, stamp = t.get(holderKeys+l.name), t.get(stampKeys+l.name)
		if string(holder.value) != node {
			if refreshing || holder.exists() && !mayTake(stamp) {
				return store.ErrHeld
			}
			t.put(holderKeys+l.name, node)
		}
		t.put(stampKeys+l.name, strconv.FormatInt(max(clock.Now().Unix(), seconds(stamp)+1), 10))
		return nil
	})
	switch {
	case err == nil:
		l.refused = entry{}
		l.note(began+store.LockLifetime, 0)
		if l.Left() == 0 {
			err = errTimeout // this process was stalled for the whole lock lifetime
		}
	case !errors.Is(err, store.ErrHeld):
	case holder.exists():
		l.refused, l.refreshed = stamp, l.seenRefreshed(stamp)
		l.note(0, stamp.seen+store.LockLifetime)
	default:
		l.note(0, 0)
	}
	return about("lock", l.name, err)
}

// seconds returns the value of a stamp.
func seconds(stamp entry) int64 {
	value, _ := strconv.ParseInt(string(stamp.value), 10, 64) // a free lock has none
	return value
}

func (l *lock) Stamp(ctx context.Context) (value int64, err error) {
	l.calls.Lock()
	defer l.calls.Unlock()
	err = l.s.read(ctx, func(r *replica, _ bool) error {
		stamp := r.keys[stampKeys+l.name]
		value = seconds(stamp)
		if value != seconds(l.firstSeen) {
			l.firstSeen = stamp
		}
		return nil
	})
	return value, about("look at", l.name, err)
}

func (l *lock) Release(ctx context.Context) error {
	if l.Left() == 0 {
		return about("release", l.name, store.ErrHeld)
	}
	return l.release(ctx, store.ErrHeld)
}

func (l *lock) Return(ctx context.Context) error { return l.release(ctx, nil) }

// release frees the lock if this node holds it. It returns ifFree if no node holds the lock.
func (l *lock) release(ctx context.Context, ifFree error) error {
	l.calls.Lock()
	defer l.calls.Unlock()
	err := l.s.asMember(ctx, func(t *txn) error {
		switch holder := t.get(holderKeys + l.name); {
		case string(holder.value) == l.s.cfg.Node:
			t.remove(holderKeys + l.name)
			t.remove(stampKeys + l.name)
			return nil
		case t.unsure:
			return nil
		case holder.exists():
			return store.ErrHeld
		}
		return ifFree
	})
	if !errors.Is(err, store.ErrNoQuorum) { // after a timeout the release may have succeeded, so the lock no longer counts as held
		l.note(0, 0)
	}
	return about("release", l.name, err)
}
