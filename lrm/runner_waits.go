package lrm

import (
	"maps"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
)

// pausedCommand is a delayed command with the reason and the end of the delay.
type pausedCommand struct {
	queue.Hold
	until ha.Instant
}

// renewalTime is the maximum number of seconds from the end of a pause until the command is considered again. If
// more time passes, the LRM has stopped taking commands, and a reason that concerns other nodes is out of date.
const renewalTime = 15

// pause delays this kind of command for its service until the given time. It is the runner's only way to delay a
// command of the master, which ensures that every delay has a published reason. The reason remains until the
// command is due.
func (r *retries) pause(cmd action.Command, until ha.Instant, reason ha.Wait) {
	r.notBefore[attempt{cmd.SID, cmd.State}] = until
	r.held[cmd.SID] = pausedCommand{queue.Hold{Command: cmd, Wait: reason}, until}
}

// pauseAfterFailure is pause for a command that is tried again at that time.
func (r *retries) pauseAfterFailure(cmd action.Command, until ha.Instant) {
	r.pause(cmd, until, ha.WaitNextTry.Until(until))
}

// obstacle returns what the last try of a command has run into, if that was a lock, the API or a hindrance.
func (w *unfinishedCommand) obstacle(state ha.ServiceState) ha.Wait {
	switch {
	case w.noAPI:
		return ha.WaitAPI.Until(w.noAPISince + apiLimit)
	case w.lock != "":
		return ha.WaitLock.Until(w.since.Add(lockLimit(state)), w.lock)
	}
	return w.hindered.wait
}

// checkTime is how many seconds a worker may need to find that a guest is locked. A worker that runs longer is
// assumed to be past that check.
const checkTime = 10

// collectWaits returns why commands of the master have no result yet.
func (r *runner) collectWaits() map[ha.SID]ha.Wait {
	maps.DeleteFunc(r.retries.held, func(sid ha.SID, hold pausedCommand) bool {
		if !hold.Wait.For.PerGuest() && r.env.Monotonic() > hold.until+renewalTime {
			return true
		}
		s := r.round.Services[sid]
		return s == nil || s.Node != r.round.Node || s.UID != hold.Command.UID || r.queue.HasResult(hold.Command)
	})
	all := map[ha.SID]ha.Wait{}
	for sid, j := range r.queue.All() {
		switch {
		case j.Running:
			all[sid] = ha.WaitTask.UntilEvent(taskName(j.Command.State))
		case j.Command.UID != "":
			all[sid] = ha.WaitWorker.UntilEvent()
		}
	}
	// A lock remains the reason while a worker checks whether it is still there.
	for key, try := range r.retries.unfinished {
		if j, _ := r.queue.Job(key.sid); j.Running && r.env.Monotonic().Sub(j.Began) > checkTime {
			continue
		}
		s, wait := r.round.Services[key.sid], try.obstacle(key.state)
		if s != nil && s.State == key.state && wait.Holds() {
			all[key.sid] = wait
		}
	}
	for sid, hold := range r.retries.held {
		if hold.Wait.For != ha.WaitNextTry || !all[sid].Holds() {
			all[sid] = hold.Wait
		}
	}
	for sid, stop := range r.retries.unverified {
		if j, _ := r.queue.Job(sid); !j.Running || r.env.Monotonic().Sub(j.Began) <= checkTime {
			all[sid] = ha.WaitStop.UntilEvent(stop.remains)
		}
	}
	return all
}

func taskName(state ha.ServiceState) string {
	switch {
	case state == ha.Started:
		return "start"
	case state.Moves():
		return "move"
	}
	return "stop"
}
