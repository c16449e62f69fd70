package node

import (
	"errors"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// Lock is a cluster-wide lock. It logs when the daemon gets it and when it is lost.
type Lock struct {
	node *Node
	name string
	lock store.Lock
	held bool
	// protected means that the watchdog protects this lock, so its loss may explain a
	// reset.
	protected bool
}

// Lock returns the lock with this name. protected means that the watchdog of the daemon
// protects it.
func (n *Node) Lock(name string, protected bool) *Lock {
	return &Lock{node: n, name: name, lock: n.Files.NodeLock(name), protected: protected}
}

// Take takes the lock or refreshes it.
func (l *Lock) Take() bool {
	done := l.node.MayHang("the update of lock '" + l.name + "'")
	began := l.node.clock.Boot()
	err := l.lock.Take(l.node.Context())
	done()
	got := err == nil
	switch {
	case got && !l.held:
		l.node.Logf(ha.LevelInfo, "successfully acquired lock '%s'", l.name)
	case !got && l.held:
		l.node.Logf(ha.LevelErr, "lost lock '%s - %v", l.name, err) // the closing quote is missing in the Perl stack, too
	}
	if l.protected {
		l.node.resets.RecordLock(l.name, l.held, got)
		l.node.resets.RecordRefresh(began, got)
	}
	l.held = got
	return got
}

// Release releases the lock if this process holds it.
func (l *Lock) Release() bool {
	err := l.lock.Release(l.node.Context())
	l.held = false
	if l.protected {
		l.node.resets.RecordRelease()
	}
	return err == nil
}

// Held reports whether this process holds the lock.
func (l *Lock) Held() bool { return l.lock.Left() != 0 }

// Kept reports whether another node is known to hold the lock and to refresh it.
func (l *Lock) Kept() bool { return l.lock.HeldElsewhere() }

// TakeOver takes the lock from another node.
func (l *Lock) TakeOver() bool { return l.lock.TakeOver(l.node.Context()) == nil }

// Stamp returns a time that changes with every refresh, or 0 if the lock is free.
func (l *Lock) Stamp() (ha.Epoch, error) {
	stamp, err := l.lock.Stamp(l.node.Context())
	return ha.Epoch(stamp), err
}

// Break takes the lock from a dead holder, see [pmxcfsio.Lock.Break].
func (l *Lock) Break(stamp ha.Epoch) bool {
	if err := l.lock.Break(l.node.Context(), int64(stamp)); err != nil {
		l.node.Logf(ha.LevelWarning, "unable to take lock '%s' before it expires - %v", l.name, err)
		return false
	}
	return l.Take()
}

// Return releases the lock if any process of this node holds it. returned reports that
// this call released it for this process; done, that this node no longer holds it.
func (l *Lock) Return() (returned, done bool) {
	err := l.lock.Return(l.node.Context())
	returned = err == nil && l.held
	done = err == nil || errors.Is(err, store.ErrHeld)
	l.held = l.held && !done
	return returned, done
}
