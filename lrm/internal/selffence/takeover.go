package selffence

import (
	"pveha/internal/ha"
)

// When a fenced node returns, the master still holds its agent lock. Our masters give it
// back. A master of the Perl stack keeps it for 120 seconds, and so does one that has died.
// Guests may come to the node meanwhile. Without lock and watchdog they would run twice if
// the node is cut off again.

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

// takeOver takes the agent lock from the master if it does not need it any more.
func (p *Lock) takeOver() bool {
	if !p.pollTakeOver() {
		return false
	}
	p.refusedWith = statusID{}
	return p.env.TakeOverAgentLock() && p.Take()
}

// pollTakeOver reports whether the master that holds the lock of this node does not need it
// any more. The lock is the master's proof that this node was dead, so that it may recover
// its services. It has done so once it writes a new status after this node was refused the
// lock.
//
// For a live migration to this node that may be too late. A master of the Perl stack starts
// it as soon as the node is online. If the node fails again within a minute, this master
// takes the lock that it still holds as the proof, before a watchdog can have reset the
// node. So in this case it is enough that the status says that this node is online. No
// master takes the lock before it has written that the node is away.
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
	return p.refusedWith != written || p.round.NodeState == ha.NodeOnline && p.round.ExpectsRunningVM()
}

// TakeBackAfterJoin takes the lock from another node, for an LRM that has lost it with its watchdog open.
//
// A master gets the lock only after this node has died, and it has not. So a join has brought back the
// lock of an earlier fencing. Our CRM returns such a lock. The Perl CRM does not, and the node would be
// reset before the lock expires. If the files still ask for fencing or recovery, the master relies on that
// reset, and the lock stays where it is.
func (p *Lock) TakeBackAfterJoin() bool {
	if !p.lease.Armed() || !p.round.Consistent || !p.env.EnsureCurrent() || !p.env.JoinedLately() {
		return false
	}
	if !p.round.Reload() || p.round.FenceRequested() {
		return false
	}
	for _, s := range p.round.Services {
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
