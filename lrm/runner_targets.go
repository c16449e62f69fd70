package lrm

import (
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// targets lets a move begin only if its target can take the guest.
type targets struct {
	env     Env
	round   *view.Round
	queue   *queue.Queue
	retries *retries
	moves   map[string]pendingMove // that wait for their target, by UID
}

// failIfShuttingDown reports whether an order moves a guest to a node that shuts down, and fails it then.
// The guest would be stopped for the move, and stay down until that node is fenced. Our master
// gives no such order, but may have given it just before.
func (t *targets) failIfShuttingDown(cmd action.Command) bool {
	if t.queue.HasResult(cmd) || !cmd.State.Moves() || cmd.Target == "" {
		return false
	}
	if t.queue.JobOf(cmd) != nil || t.retries.unfinished[attempt{cmd.SID, cmd.State}] != nil {
		return false // it has begun, and only a look at the guest tells how it ends
	}
	status, err := t.env.ReadLRMStatus(cmd.Target)
	if err != nil || status.Mode != ha.ModeShutdown {
		return false
	}
	if services, _, err := t.env.Services(); err != nil || services[cmd.SID].Node != t.round.Node {
		return false // an earlier process may have moved it
	}
	t.round.Logf(ha.LevelErr, cmd.SID, "service '%s' not moved: node '%s' shuts down", cmd.SID, cmd.Target)
	t.queue.Complete(cmd, ha.ExitError)
	return true
}

// targetTimeout is how long a move waits for the LRM of its target, in seconds: until a
// lock of that node that another one holds has expired, and for a round.
const targetTimeout = 150

// restartTimeout is how long a move waits for a target that restarts its LRM, in seconds.
// That LRM waits for the move too, and the master would order a failed one again at once. So
// after this time the VM is moved, and the master freezes it there. A node that reboots has
// usually given up by then, see package shutdown.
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

// admit reports whether a live migration may start: the LRM of the target must hold
// lock and watchdog. Otherwise the VM would run twice if the target is cut off. The LRM
// takes them when it reads of the order, unless it is dead, hangs, or another node holds
// its lock. After targetTimeout the move has failed.
//
// A status may be from before a reset of the node. It counts if it is new, or has changed, as clocks
// differ. An LRM that writes guards has to name the order, and to have written since it last joined. An LRM
// that is about to end does not protect the VM, but see restartTimeout.
func (t *targets) admit(cmd action.Command) (ready bool) {
	if t.queue.HasResult(cmd) || cmd.State != ha.Migrate {
		return true
	}
	if j := t.queue.JobOf(cmd); j != nil {
		if j.Running || j.ThenStop {
			return true
		}
		t.queue.Remove(cmd.SID) // the target may have been reset while the order waited for a worker
		defer func() {
			if ready {
				t.queue.Put(j)
			}
		}()
	}
	if cmd.Target == "" || cmd.Target == t.round.Node {
		return true // it is not a move
	}
	if t.round.IsStopped(cmd.SID) {
		return true // the LRM of the target starts it, which needs the lock
	}
	now := t.env.Monotonic()
	status, err := t.env.ReadLRMStatus(cmd.Target)
	if err != nil {
		status = &ha.LRMStatus{}
	}
	move, known := t.moves[cmd.UID]
	if !known {
		move.since = now
	}
	if move.firstStatus == 0 {
		move.firstStatus = status.Timestamp
	}
	if move.lastStatus != status.Timestamp {
		move.lastStatus, move.changedAt = status.Timestamp, now
	}
	t.moves[cmd.UID] = move
	age := t.env.Now() - status.Timestamp
	stays := status.Mode != ha.ModeShutdown && status.Mode != ha.ModeRestart
	runs := stays && (max(age, -age) <= maxStatusAge || status.Timestamp != move.firstStatus)
	if status.Guards != nil {
		runs = runs && slices.Contains(status.Guards, cmd.UID) && t.env.EnsureGuestLists()
	}
	restarts := status.Mode == ha.ModeRestart && status.State == ha.LRMActive && now-move.changedAt <= maxStatusAge
	switch {
	case runs && (status.State == ha.LRMActive || status.State == ha.LRMMaintenance),
		restarts && now-move.since >= restartTimeout && move.changedAt == now:
		delete(t.moves, cmd.UID)
		return true
	case now-move.since >= targetTimeout && !restarts:
		delete(t.moves, cmd.UID)
		t.round.Logf(ha.LevelErr, cmd.SID, "service '%s' not moved: the LRM of node '%s' has no lock to protect it there", cmd.SID, cmd.Target)
		t.queue.Complete(cmd, ha.ExitError)
		return false
	}
	deadline := move.since + targetTimeout
	if restarts {
		deadline = move.since + restartTimeout
	}
	t.retries.pause(cmd, now+targetPollInterval, ha.WaitTarget.Until(deadline, cmd.Target))
	return false
}
