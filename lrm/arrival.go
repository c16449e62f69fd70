package lrm

import "pveha/internal/ha"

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
// An old status proves nothing, as it may be from before a reset of the node. As clocks
// differ, a status that has changed counts as new too. An LRM that is about to end does not
// protect the VM, but see restartTimeout.
func (l *LRM) targetIsReady(o Order) bool {
	if _, done := l.orders.results[o.UID]; !l.cfg.native() || done || o.State != ha.Migrate {
		return true
	}
	if j := l.orders.queue[o.SID]; j != nil && j.order.UID == o.UID {
		return true // the target was ready when this order was queued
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
