package lrm

import (
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/platform"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// targets delays or fails a migration whose target cannot take the guest.
type targets struct {
	env     Env
	round   *view.Round
	queue   *queue.Queue
	retries *retries
	moves   map[string]pendingMove // migrations that wait for their target, by UID
}

// failIfRefused fails a command that would move a guest to a node that does not take it, and reports whether it did.
// A pve-ha-go master avoids such targets, but the shutdown may have begun just after its decision.
func (t *targets) failIfRefused(cmd action.Command) bool {
	if t.queue.HasResult(cmd) || !cmd.State.Moves() || cmd.Target == "" {
		return false
	}
	if t.queue.JobOf(cmd) != nil || t.retries.unfinished[attempt{cmd.SID, cmd.State}] != nil {
		return false // the move has begun, so a worker has to determine its outcome
	}
	status, err := t.env.ReadLRMStatus(cmd.Target)
	if err != nil {
		return false
	}
	reason := t.refusal(cmd, status)
	if reason == "" {
		return false
	}
	if services, _, err := t.env.Services(); err != nil || services[cmd.SID].Node != t.round.Node {
		return false // an earlier process may have moved it
	}
	t.round.Logf(ha.LevelErr, cmd.SID, "service '%s' not moved: node '%s' %s", cmd.SID, cmd.Target, reason)
	t.queue.Complete(cmd, t.retries.failureCode(cmd))
	return true
}

// refusal returns why the target of a move does not take the guest, or "". status is that of the target's LRM.
//
// On a node that shuts down, any guest would stay down until that node is fenced. A reboot and a restart of the LRM have
// the same mode, and matter only to a live migration, which needs an acknowledgement. An LRM in that mode waits for the
// migration to end, so the migration must not wait for an acknowledgement that the LRM withholds.
func (t *targets) refusal(cmd action.Command, status *ha.LRMStatus) string {
	if status.Mode == ha.ModeShutdown {
		return "shuts down"
	}
	if why := status.WhyUnfit(); why != "" && !t.round.IsStopped(cmd.SID) {
		return platform.Sprintf("cannot run {guests}, because %.200s", inert.Line(why))
	}
	live := cmd.State == ha.Migrate && !t.round.IsStopped(cmd.SID)
	if status.Mode != ha.ModeRestart || !live {
		return ""
	}
	if online, err := t.env.Online(); err == nil && !online[cmd.Target] {
		return "is offline"
	}
	perlMaster := !t.round.Manager.TracksProtection()
	if perlMaster && status.Version == "" {
		return "" // see restartTimeout
	}
	if withholdsAcknowledgement(status, cmd) {
		return "reboots, or restarts its LRM"
	}
	return ""
}

// withholdsAcknowledgement reports whether an LRM in mode restart is still running, and is not going to acknowledge a
// migration. An LRM that lists its guests shows in that way that it has read the command.
func withholdsAcknowledgement(status *ha.LRMStatus, cmd action.Command) bool {
	exited := status.State != ha.LRMActive || status.WatchdogClosed
	_, listed := status.Guests[cmd.SID]
	unread := status.ListsGuests() && !listed
	return !exited && !unread && !status.HasAcknowledged(cmd.UID)
}

// targetTimeout is how many seconds a migration waits for the LRM of its target. If another node holds the target's
// lock, this is long enough for the lock to expire and for one more round.
const targetTimeout = 150

// restartTimeout is how many seconds a migration waits for a restarting LRM of the Perl stack or of a release before
// 0.20, under a Perl master. That LRM in turn waits for the migration, and that master would repeat a failed migration
// at once. To break the deadlock, the VM is moved after this time, and the master freezes it on the target.
const restartTimeout = 300

// targetPollInterval is the time between two checks of the target, in seconds.
const targetPollInterval = 1

// maxStatusAge is how many seconds old the status of a live LRM may be. An idle LRM writes it about every 20
// seconds.
const maxStatusAge = 60

// pendingMove is a move that waits for its target.
type pendingMove struct {
	since       ha.Instant
	firstStatus ha.Epoch   // the first timestamp seen in the target's status
	lastStatus  ha.Epoch   // the latest one
	changedAt   ha.Instant // when that was first seen
}

// admit reports whether a command may be queued. It pauses a live migration until the LRM of the target holds its
// lock and its watchdog, because the VM could otherwise run twice if the target is cut off. That LRM takes both
// when it reads the command, unless it is dead or hung, or another node holds its lock. After targetTimeout, admit
// fails the command.
//
// The target's status may predate a reset of that node. It counts only if it is recent or, to allow for clock skew,
// has changed during the wait. An LRM that publishes protected commands must also list this one, and must have
// written its status since the last join. An LRM that is about to exit protects the VM only if it has acknowledged
// the command, but see restartTimeout.
func (t *targets) admit(cmd action.Command) (ready bool) {
	if t.queue.HasResult(cmd) || cmd.State != ha.Migrate {
		return true
	}
	if j := t.queue.JobOf(cmd); j != nil {
		if j.Running || j.ThenStop {
			return true
		}
		t.queue.Remove(cmd.SID) // the target may have been reset while the command waited for a worker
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
	age := t.env.Now().Sub(status.Timestamp)
	acknowledged := status.HasAcknowledged(cmd.UID)
	exitsWithoutGuest := status.Mode == ha.ModeRestart && !acknowledged
	stays := status.Mode != ha.ModeShutdown && !exitsWithoutGuest
	alive := max(age, -age) <= maxStatusAge || status.Timestamp != move.firstStatus
	runs := stays && alive
	if status.AcknowledgesCommands() {
		runs = runs && acknowledged && t.env.EnsureGuestLists()
	}
	holdsLock := status.State == ha.LRMActive || status.State == ha.LRMMaintenance
	olderLRMExits := status.Mode == ha.ModeRestart && status.Version == "" && status.State == ha.LRMActive
	restarts := olderLRMExits && now.Sub(move.changedAt) <= maxStatusAge
	deadlocked := restarts && now.Sub(move.since) >= restartTimeout && move.changedAt == now
	switch {
	case runs && holdsLock, deadlocked:
		delete(t.moves, cmd.UID)
		return true
	case now.Sub(move.since) >= targetTimeout && !restarts:
		delete(t.moves, cmd.UID)
		t.round.Logf(ha.LevelErr, cmd.SID, "service '%s' not moved: the LRM of node '%s' has no lock to protect it there", cmd.SID, cmd.Target)
		t.queue.Complete(cmd, t.retries.failureCode(cmd))
		return false
	}
	deadline := move.since + targetTimeout
	if restarts {
		deadline = move.since + restartTimeout
	}
	t.retries.pause(cmd, now+targetPollInterval, ha.WaitTarget.Until(deadline, cmd.Target))
	return false
}
