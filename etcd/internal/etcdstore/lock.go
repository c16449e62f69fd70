package etcdstore

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"pveha/internal/store"
	"pveha/pmxcfsio"
)

// lock consists of two keys: the holder, and a stamp that each refresh rewrites.
//
// The holder must consider the lock expired before any other process does. It therefore measures the
// lifetime from before it sends a refresh, whereas every other process measures from the moment it sees
// that refresh, which is always later. A process that has just started measures from its start.
type lock struct {
	s     *shared
	name  string
	calls sync.Mutex // one call at a time; it guards the next three fields
	// sighted is the stamp when Stamp first returned its value, and refused the one at the last try.
	sighted, refused entry
	refreshed        bool // by another node, between two tries

	mu    sync.Mutex
	until time.Duration // this process holds it until then, by Boot
	kept  time.Duration // another node holds it until then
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
	return l.s.cfg.Clock.Boot()-stamp.seen > pmxcfsio.LockLifetime
}

func (l *lock) Take(ctx context.Context) error { return l.take(ctx, l.expired) }

func (l *lock) TakeOver(ctx context.Context) error {
	return l.take(ctx, func(stamp entry) bool { return l.expired(stamp) || !l.seenRefreshed(stamp) })
}

func (l *lock) seenRefreshed(stamp entry) bool {
	return l.refused.exists() && (l.refreshed || stamp.revision != l.refused.revision)
}

// Break also refuses a stamp that has come to the same value again, after a release.
func (l *lock) Break(ctx context.Context, want int64) error {
	return l.take(ctx, func(stamp entry) bool {
		return seconds(stamp) == want && (seconds(l.sighted) != want || l.sighted.revision == stamp.revision)
	})
}

// take refreshes the lock, or takes it if it is free or if mayTake says so. A holder that has lost it
// learns that first, even if it is free again.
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
				return pmxcfsio.ErrHeld
			}
			t.put(holderKeys+l.name, node)
		}
		t.put(stampKeys+l.name, strconv.FormatInt(max(clock.Now().Unix(), seconds(stamp)+1), 10))
		return nil
	})
	switch {
	case err == nil:
		l.refused = entry{}
		l.note(began+pmxcfsio.LockLifetime, 0)
		if l.Left() == 0 {
			err = errTimeout // this process was stopped meanwhile
		}
	case !errors.Is(err, pmxcfsio.ErrHeld):
	case holder.exists():
		l.refused, l.refreshed = stamp, l.seenRefreshed(stamp)
		l.note(0, stamp.seen+pmxcfsio.LockLifetime)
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
		if value != seconds(l.sighted) {
			l.sighted = stamp
		}
		return nil
	})
	return value, about("look at", l.name, err)
}

func (l *lock) Release(ctx context.Context) error {
	if l.Left() == 0 {
		return about("release", l.name, pmxcfsio.ErrHeld)
	}
	return l.release(ctx, pmxcfsio.ErrHeld)
}

func (l *lock) Return(ctx context.Context) error { return l.release(ctx, nil) }

// release frees the lock if this node holds it. ifFree is the result if none does.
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
			return pmxcfsio.ErrHeld
		}
		return ifFree
	})
	if !errors.Is(err, pmxcfsio.ErrNoQuorum) { // after a timeout it may be free
		l.note(0, 0)
	}
	return about("release", l.name, err)
}
