package lrm

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// When a fenced node returns, the master still holds its agent lock. Our masters give it
// back. A master of the Perl stack keeps it for 120 seconds, and so does one that has died.
// Guests may come to the node meanwhile. Without lock and watchdog they would run twice if
// the node is cut off again.

// takeOverLock takes the agent lock from the master if it does not need it any more.
func (l *LRM) takeOverLock() bool {
	if !l.canTakeOver() {
		return false
	}
	l.refusedWith = statusID{}
	return l.env.TakeOverAgentLock() && l.takeLock()
}

// canTakeOver reports whether the master that holds the lock of this node does not need it
// any more. The lock is the master's proof that this node was dead, so that it may recover
// its services. It has done so once it writes a new status after this node was refused the
// lock.
//
// For a live migration to this node that may be too late. A master of the Perl stack starts
// it as soon as the node is online. If the node fails again within a minute, this master
// takes the lock that it still holds as the proof, before a watchdog can have reset the
// node. So in this case it is enough that the status says that this node is online. No
// master takes the lock before it has written that the node is away.
func (l *LRM) canTakeOver() bool {
	if !l.cfg.native() || l.state != ha.LRMWaitForAgentLock {
		return false
	}
	status, err := l.env.ReadManagerStatus()
	if err != nil {
		return false
	}
	written := statusID{status.MasterNode, status.Timestamp}
	if l.refusedWith == (statusID{}) {
		l.refusedWith = written
	}
	if !l.readManager() || l.fenceRequested() {
		return false
	}
	return l.refusedWith != written || l.nodeState == ha.NodeOnline && l.expectsRunningVM()
}

// expectsRunningVM reports whether a live migration to this node may be under way.
func (l *LRM) expectsRunningVM() bool {
	for _, s := range l.services {
		if s.Target == l.env.NodeName() && s.State == ha.Migrate {
			return true
		}
	}
	return false
}

// statusID identifies a version of the manager status.
type statusID struct {
	master string
	at     ha.Epoch
}

// protectGuests opens or updates the watchdog if guests run here without the lock, or a
// live migration may bring one: LRMs of the Perl stack start it even if the target does not
// hold its lock. It comes before the try to take the lock, which may take long. If there
// are no such guests, it closes the watchdog, which would not be updated any more.
func (l *LRM) protectGuests() {
	if !l.cfg.native() {
		return
	}
	if !l.expectsRunningVM() && len(l.guests(l.lock.Armed())) == 0 {
		if err := l.closeWatchdog(); err != nil {
			l.complain(ha.LevelErr, "", "watchdog close failed - %v", err)
		}
		return
	}
	if err := l.lock.UpdateWithoutLock(); err != nil {
		l.complain(ha.LevelErr, "", "services run here without the agent lock, and without a watchdog - %v", err)
	}
}

// viewMayBeOld reports whether this node may not see yet what others have written: its view
// of the cluster file system is not consistent, or the last write of its own has failed.
func (l *LRM) viewMayBeOld() bool { return !l.round.consistent || l.written.content == nil }

// armIfCutOff calls armForGuests if the LRM has no lock and may have missed a move to this
// node.
func (l *LRM) armIfCutOff() {
	switch {
	case l.state == ha.LRMWaitForAgentLock && l.viewMayBeOld():
		l.armForGuests()
	case l.releasedForMaintenance() && (l.viewMayBeOld() || !l.env.Quorate()):
		l.armForGuests()
		if l.lock.Armed() {
			l.enter(ha.LRMWaitForAgentLock) // in maintenance, an open watchdog stands for the lock
		}
	}
}

// armForGuests arms the watchdog if guests run here and the cluster cannot be asked for the
// lock. A live migration from an LRM of the Perl stack may have brought them. As with the
// lock, the node is reset unless the cluster answers in time.
func (l *LRM) armForGuests() {
	if !l.cfg.native() || l.mode == ha.ModeDisarm || l.lock.Armed() {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(l.services)) {
		if alive, known := l.env.GuestAlive(sid); !known || !alive || !isActive(l.services[sid]) {
			continue
		}
		l.complain(ha.LevelWarning, sid, "service '%s' runs here without the agent lock, and the cluster does not answer", sid)
		if err := l.lock.Arm(); err != nil {
			l.complain(ha.LevelErr, sid, "%v", err)
		}
		return
	}
}

// endWithoutLock ends an LRM that waits for its lock. If the watchdog protects guests and
// the node goes down, it stops them first. If only the LRM ends, it first waits for the
// lock, so that the master can freeze these guests.
func (l *LRM) endWithoutLock() (alive bool, err error) {
	if alive, err = l.finishStops(); alive || err != nil || !l.lock.Armed() {
		return alive, err
	}
	if l.failedStops > 0 {
		return false, nil // with the watchdog open, as guests may still run
	}
	if l.shutdown == nil && len(l.guests(true)) > 0 || l.shutdown != nil && l.stopArrived() {
		l.endRound()
		return true, nil
	}
	return false, l.closeWatchdog()
}

// guests returns the managed guests that run here. With unknown it includes those of which
// that is not known.
func (l *LRM) guests(unknown bool) []ha.SID {
	var here []ha.SID
	for _, sid := range slices.Sorted(maps.Keys(l.services)) {
		s := l.services[sid]
		if s.Node != l.env.NodeName() && s.Target != l.env.NodeName() {
			continue
		}
		if alive, known := l.env.GuestAlive(sid); known && alive || !known && unknown {
			here = append(here, sid)
		}
	}
	return here
}
