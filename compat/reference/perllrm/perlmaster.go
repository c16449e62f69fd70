package perllrm

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// A master of the Perl stack takes every free lock for the death of its node, and a master of a
// release before 0.11 nearly every one. The rules in this file keep the time short in which a
// guest runs here without a watchdog. They cannot close it. Under our master no guest runs
// twice without them (see crm/guard.go), but they always apply, as the next master may be
// another.

// frozenWithoutLock reports whether frozen services are here and the LRM does not hold its
// lock. Its status must not be written then: the master would unfreeze them, and they would
// run without protection.
func (l *LRM) frozenWithoutLock() bool {
	return l.cfg.native() && l.mode == ha.ModeActive && !l.holdsLock() && l.frozenServices() > 0
}

// thawsNoMore reports whether the status says that this LRM ends or is disarmed, or nothing is frozen.
// As long as it says "active", the master may have thawed the services of an LRM that has lost its lock.
func (l *LRM) thawsNoMore() bool {
	return !l.cfg.native() || l.frozenServices() == 0 || l.written.mode == l.mode || l.publish()
}

// announceIdle writes the status of an LRM without a lock, and reports whether no service has
// come meanwhile. Other LRMs send a running VM as long as they read that this one is active.
// Messages of the cluster arrive in order, so after the write this node sees all such moves.
func (l *LRM) announceIdle() bool {
	status := l.status()
	status.State, status.Promise, status.Watchdog = ha.LRMWaitForAgentLock, 0, ha.Timeouts{}
	return l.publishAs(status) && l.readManager() && !l.hasServices()
}

// releasedForMaintenance reports whether a native LRM in maintenance has released lock and
// watchdog. A VM may still come: a master of the Perl stack takes a node that returns for
// online until its next round, and sends the node's services back.
func (l *LRM) releasedForMaintenance() bool {
	return l.cfg.native() && l.state == ha.LRMMaintenance && !l.lock.Armed()
}

// protectGuests opens or updates the watchdog if guests run here without the lock, or a
// live migration may bring one: LRMs of the Perl stack start it even if the target does not
// hold its lock. It comes before the try to take the lock, which may take long. If there
// are no such guests, it closes the watchdog, which would not be updated any more.
func (l *LRM) protectGuests() {
	if !l.cfg.native() {
		return
	}
	expects := l.expectsRunningVM() && (l.lock.Armed() || l.env.Current())
	if !expects && len(l.guests(l.lock.Armed())) == 0 {
		closed, err := l.closeWatchdog()
		if err != nil {
			l.complain(ha.LevelErr, "", "watchdog close failed - %v", err)
		}
		if closed {
			return
		}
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

// targetGoesDown reports whether an order moves a guest to a node that shuts down, and fails it then.
// The guest would be stopped for the move, and stay down until that node is fenced. Our master
// gives no such order, but may have given it just before.
func (l *LRM) targetGoesDown(o Order) bool {
	if _, done := l.orders.results[o.UID]; !l.cfg.native() || done || !isMove(o.State) || o.Target == "" {
		return false
	}
	if j := l.orders.queue[o.SID]; j != nil && j.order.UID == o.UID || l.retries.unfinished[attempt{o.SID, o.State}] != nil {
		return false // it has begun, and only a look at the guest tells how it ends
	}
	status, err := l.env.ReadLRMStatus(o.Target)
	if err != nil || status.Mode != ha.ModeShutdown {
		return false
	}
	if services, _, err := l.env.Services(); err != nil || services[o.SID].Node != l.env.NodeName() {
		return false // an earlier process may have moved it
	}
	l.log(ha.LevelErr, o.SID, "service '%s' not moved: node '%s' shuts down", o.SID, o.Target)
	l.orders.results[o.UID] = ha.Result{SID: o.SID, State: o.State, ExitCode: ha.ExitError}
	return true
}

// targetTimeout is how long a move waits for the LRM of its target, in seconds: until a
// lock of that node that another one holds has expired, and for a round.
const targetTimeout = 150

// restartTimeout is how long a move waits for a target that restarts its LRM, in seconds.
// That LRM waits for the move too, and the master would order a failed one again at once. So
// after this time the VM is moved, and the master freezes it there. A node that reboots has
// usually given up by then, see freezeTimeout.
const restartTimeout = 300

// targetPollInterval is the time between two checks of the target, in seconds.
const targetPollInterval = 1

// maxStatusAge is how old the status of an LRM that runs may be, in seconds. An LRM without
// work writes it about every 20.
const maxStatusAge = 60

// pendingMove is a move that waits for its target.
type pendingMove struct {
	since       ha.Epoch
	firstStatus ha.Epoch // the first status of the target, by its wall clock
	lastStatus  ha.Epoch // the same for the last one
	changedAt   ha.Epoch // when that was first seen
}

// targetIsReady reports whether a live migration may start: the LRM of the target must hold
// lock and watchdog. Otherwise the VM would run twice if the target is cut off. The LRM
// takes them when it reads of the order, unless it is dead, hangs, or another node holds
// its lock. After targetTimeout the move has failed.
//
// A status may be from before a reset of the node. It counts if it is new, or has changed, as clocks
// differ. An LRM that writes guards has to name the order, and to have written since it last joined. An LRM
// that is about to end does not protect the VM, but see restartTimeout.
func (l *LRM) targetIsReady(o Order) (ready bool) {
	if _, done := l.orders.results[o.UID]; !l.cfg.native() || done || o.State != ha.Migrate {
		return true
	}
	if j := l.orders.queue[o.SID]; j != nil && j.order.UID == o.UID {
		if j.running || j.thenStop {
			return true
		}
		delete(l.orders.queue, o.SID) // the target may have been reset while the order waited for a worker
		defer func() {
			if ready {
				l.orders.queue[o.SID] = j
			}
		}()
	}
	if o.Target == "" || o.Target == l.env.NodeName() {
		return true // it is not a move
	}
	if alive, known := l.env.GuestAlive(o.SID); known && !alive {
		return true // the LRM of the target starts it, which needs the lock
	}
	now := l.env.Monotonic()
	status, err := l.env.ReadLRMStatus(o.Target)
	if err != nil {
		status = &ha.LRMStatus{}
	}
	move, known := l.retries.moves[o.UID]
	if !known {
		move.since = now
	}
	if move.firstStatus == 0 {
		move.firstStatus = status.Timestamp
	}
	if move.lastStatus != status.Timestamp {
		move.lastStatus, move.changedAt = status.Timestamp, now
	}
	l.retries.moves[o.UID] = move
	age := l.env.Now() - status.Timestamp
	stays := status.Mode != ha.ModeShutdown && status.Mode != ha.ModeRestart
	runs := stays && (max(age, -age) <= maxStatusAge || status.Timestamp != move.firstStatus)
	if status.Guards != nil {
		runs = runs && slices.Contains(status.Guards, o.UID) && l.env.Listed()
	}
	restarts := status.Mode == ha.ModeRestart && status.State == ha.LRMActive && now-move.changedAt <= maxStatusAge
	switch {
	case runs && (status.State == ha.LRMActive || status.State == ha.LRMMaintenance),
		restarts && now-move.since >= restartTimeout && move.changedAt == now:
		delete(l.retries.moves, o.UID)
		return true
	case now-move.since >= targetTimeout && !restarts:
		delete(l.retries.moves, o.UID)
		l.log(ha.LevelErr, o.SID, "service '%s' not moved: the LRM of node '%s' has no lock to protect it there", o.SID, o.Target)
		l.orders.results[o.UID] = ha.Result{SID: o.SID, State: o.State, ExitCode: ha.ExitError}
		return false
	}
	l.retries.notBefore[attempt{o.SID, o.State}] = now + targetPollInterval
	return false
}
