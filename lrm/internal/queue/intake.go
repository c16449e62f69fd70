package queue

import (
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// Prune forgets the tries of orders that the master has replaced, and gives it the delayed results that are due.
func (r *Runner) Prune() { r.retries.prune() }

// QueueCommands queues the master's orders for services of this node. If the LRM is disarmed, those
// are only the ones for which the disarm waits.
func (r *Runner) QueueCommands(disarmed bool) {
	for _, sid := range r.commandedServices() {
		s := r.round.Services[sid]
		if disarmed && !s.State.DefersDisarm() {
			continue // the master is about to freeze it, or an administrator has to act
		}
		switch s.State {
		case ha.Recovery, ha.Freeze, ha.RequestStart, "":
			// A service in recovery may stay on this node, but the master has to decide
			// first. One in request_start has no node yet.
			continue
		case ha.Stopped, ha.RequestStop, ha.RequestStartBalance, ha.Started,
			ha.Fence, ha.Migrate, ha.Relocate, ha.Error:
		}
		o := r.retries.prepareCommand(sid, s)
		if r.parts.Turns.Held()[sid] == "" && r.isDue(o, s.Running) && !r.targets.failIfShuttingDown(o) && r.targets.admit(o) {
			r.queue.Add(o)
		}
	}
}

// QueueMoves queues the moves that the master ordered before it knew that the LRM restarts.
// The master does not freeze a service that moves, but waits for the result.
func (r *Runner) QueueMoves() {
	for _, sid := range r.commandedServices() {
		s := r.round.Services[sid]
		if !s.State.Moves() {
			continue
		}
		// If the node goes down too, a service that could not be moved must be stopped.
		waiting, o := r.queue.jobs[sid], r.retries.prepareCommand(sid, s)
		if !r.targets.admit(o) {
			continue
		}
		r.queue.Add(o)
		if now := r.queue.jobs[sid]; waiting != nil && now != waiting {
			now.ThenStop = waiting.Stops()
		}
	}
}

// commandedServices returns the services that have an order for this node, sorted, so that a round repeats.
func (r *Runner) commandedServices() (sids []ha.SID) {
	for sid, s := range r.round.Services {
		if s.Node == r.round.Node && s.Node != "" && s.UID != "" {
			sids = append(sids, sid)
		}
	}
	slices.Sort(sids)
	return sids
}

// isDue reports whether an order is to be carried out in this round. Orders for services
// that run or are stopped already are routine checks: the Perl stack makes them in every
// round. Here only full rounds do, and none if the environment reports when the guest dies.
// running tells that the master knows that the service runs.
func (r *Runner) isDue(o action.Command, running bool) bool {
	if r.env.Monotonic() < r.retries.notBefore[attempt{o.SID, o.State}] {
		return false
	}
	if o.State != ha.Started && o.State != ha.Stopped {
		return true
	}
	routine := o.State == ha.Started && running || o.State == ha.Stopped && r.queue.answered(o)
	alive, known := r.env.GuestAlive(o.SID)
	switch {
	case !known:
		return r.round.Full || !routine
	case o.State == ha.Stopped:
		return alive && (r.round.Full || !routine)
	default:
		return !alive || !routine
	}
}
