package selffence

import (
	"pveha/internal/ha"
)

// When a fenced node returns, the master still holds its agent lock. A pve-ha-go master releases it. If the master
// runs the Perl stack or has died, the lock stays until it expires after 120 seconds. Guests may be moved to the
// node in that time, and without the lock and the watchdog they would run twice if the node were cut off again. The
// LRM therefore takes the lock over as soon as that is safe.

// Acquire tries to get the lock for an LRM in state wait_for_agent_lock, if necessary by taking it over from a
// master. Guests that already run here get the watchdog first, because the attempt may take long.
func (p *Lock) Acquire() bool {
	p.ProtectGuests()
	if !p.Take() && !p.takeOver() {
		return false
	}
	p.refusedWith = statusID{}
	return true
}

// CancelAcquire forgets earlier refusals of the lock, so that they cannot justify a later takeover.
func (p *Lock) CancelAcquire() { p.refusedWith = statusID{} }

// takeOver takes the agent lock from the master if the master no longer needs it.
func (p *Lock) takeOver() bool {
	if p.watchdogFailed || p.lease.Expired() || !p.pollTakeOver() {
		return false
	}
	p.refusedWith = statusID{}
	return p.env.TakeOverAgentLock() && p.Take()
}

// pollTakeOver rereads the manager status, and reports whether the master no longer needs the lock of this node.
// The master holds the lock as fencing confirmation while it recovers the node's services. It has finished once it
// has written a new status, without a request for fencing, after this node was first refused the lock. The first
// call records the status to compare with.
//
// Waiting for a new status can be too slow for a live migration to this node, which a Perl master starts as soon as
// the node is online. If the node failed again within a minute, that master would accept the lock that it still
// holds as confirmation, before a watchdog could have reset the node. In this case it is enough that the status
// shows the node as online, because no master takes the lock before it has written that the node is away.
func (p *Lock) pollTakeOver() bool {
	if p.state() != ha.LRMWaitForAgentLock || !p.env.EnsureCurrent() {
		return false
	}
	status, err := p.env.ReadManagerStatus()
	if err != nil {
		return false
	}
	written := statusID{status.MasterNode, status.Timestamp}
	if p.refusedWith == (statusID{}) {
		p.refusedWith = written
	}
	if !p.round.Reload() || p.round.FenceRequested() {
		return false
	}
	masterHasMovedOn := p.refusedWith != written
	migrationCannotWait := p.round.NodeState == ha.NodeOnline && p.round.ExpectsRunningVM()
	return masterHasMovedOn || migrationCannotWait
}

// TakeBackAfterJoin takes the lock from another node, for an LRM that has lost it while its watchdog stayed open.
//
// A master can only obtain the lock after this node has died, which has not happened. So a join must have rolled
// the files back to the lock of an earlier fencing. A pve-ha-go CRM releases such a lock. The Perl CRM does not,
// and the node would be reset before the lock expires. If the files still ask for fencing or recovery, the master
// relies on that reset, and the lock is left alone.
func (p *Lock) TakeBackAfterJoin() bool {
	if p.watchdogFailed || p.lease.Expired() {
		return false
	}
	if !p.lease.Armed() { // the node may have been fenced
		return false
	}
	if !p.round.Consistent || !p.env.EnsureCurrent() || !p.env.JoinedRecently() {
		return false
	}
	if !p.round.Reload() || p.round.FenceRequested() {
		return false
	}
	for _, s := range p.round.LocalServices {
		if s.Node == p.round.Node && s.State == ha.Recovery {
			return false
		}
	}
	return p.env.TakeOverAgentLock()
}

// statusID identifies a version of the manager status.
type statusID struct {
	master string
	at     ha.Epoch
}
