package pmxcfsio

import (
	"syscall"
	"time"
)

// observation is what this node has seen of the refreshes of another holder: each gives the
// directory of the lock a new time. All times but mtime are on the Boot clock.
//
// While a holder is seen to refresh its lock, pmxcfs is not asked to remove it. Every such
// request goes to all nodes. And the node that decides goes by its wall clock: if that is
// set forward, it would remove a lock that is in use.
type observation struct {
	seen       bool          // the directory was looked at before
	at         time.Duration // start of the last poll
	mtime      int64         // time of the directory then
	unchanged  time.Duration // end of the first poll that showed this time
	validUntil time.Duration // the lock cannot expire before; 0 until a refresh was seen
}

const (
	// attributesAge is how old attributes of a file may be, as the kernel caches them.
	attributesAge = time.Second
	// maxObservationGap is the longest time between two observations for which an equal mtime means that
	// nothing has changed. In a longer one the lock may have been removed and taken again
	// with the same time, as wall clocks are set.
	maxObservationGap = 30 * time.Second
)

// observe looks at the directory, and reports whether the lock is known to be valid. A new
// time proves a refresh since the poll before, so the lifetime counts from there.
func (l *Lock) observe(stat func(name string) (Info, error)) (valid bool, err error) {
	o, start := &l.holder, l.fs.clock.Boot()
	info, err := stat(l.path)
	if err != nil {
		return false, err
	}
	end := l.fs.clock.Boot()
	refreshed := o.seen && o.mtime != info.ModTime
	if refreshed {
		o.validUntil = o.at - attributesAge + LockLifetime
	}
	if !o.seen || refreshed || start-o.at > maxObservationGap {
		o.unchanged = end
	}
	o.seen, o.at, o.mtime = true, start, info.ModTime
	return end < o.validUntil, nil
}

// refreshedElsewhere reports whether another node is seen to refresh the lock. Without
// quorum this node sees no refreshes, so it forgets all earlier ones.
func (l *Lock) refreshedElsewhere() bool {
	local, err := l.fs.mount.Lstat(localName)
	if err != nil || local.Mode&writeBit == 0 {
		l.holder = observation{}
		return false
	}
	valid, err := l.observe(l.fs.mount.Lstat)
	return err == nil && valid
}

// pmxcfs decides about expiry by the wall clock of one node. If that is set back by an
// hour, no lock expires for an hour. So this node removes a lock itself after 125 seconds
// without a refresh by its own clock. The holder's watchdog needs 90 seconds to reset its
// node, which is dead by then. Several nodes may wait for one lock, and those of release 0.17
// do not take turns. So each adds up to 20 seconds of its own.
const (
	overdueAfter  = LockLifetime + 5*time.Second
	overdueSpread = 20 * time.Second
)

// overdue reports whether this node has seen no refresh for so long that it may remove the
// lock.
func (l *Lock) overdue() bool {
	o := l.holder
	return o.seen && l.fs.clock.Boot()-o.unchanged > overdueAfter+o.unchanged%overdueSpread
}

// removeOverdue removes the lock if it is still overdue. Call it after a request to pmxcfs
// to remove the lock, with the time before that request. Messages of the cluster arrive in
// order, so this node has received everything that was sent until then. If that is long ago,
// another node may have replaced the lock unseen.
//
// A second lock makes the check and the removal one step, for nodes that an event wakes together.
func (l *Lock) removeOverdue(requested time.Duration) error {
	turn := l.path + ".overdue"
	if err := l.fs.mount.Mkdir(turn); err != nil {
		_ = l.fs.mount.Utime(turn, 0) // lets that of a dead node expire, and always fails
		return err
	}
	defer func() { _ = l.fs.mount.Rmdir(turn) }() // else it expires
	valid, err := l.observe(l.fs.mount.Fresh)
	switch {
	case err != nil:
		return err
	case valid || !l.overdue() || l.fs.clock.Boot()-requested > breakWindow:
		return syscall.EEXIST
	}
	return l.fs.mount.Rmdir(l.path)
}
