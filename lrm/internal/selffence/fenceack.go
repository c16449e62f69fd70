package selffence

import (
	"pveha/internal/ha"
)

// AcknowledgeFence returns the reply to a master that wants this node fenced, or the zero value if there is none.
// The reply says either that no guest is left, or when the watchdog will have reset the node. vacant means that no
// managed guest has run here since the boot, and that no earlier task can still start one.
//
// The reply remains true after it is written, because an LRM that has read the state fence takes no lock, starts no
// guest and does not update its watchdog until that state is over.
func (p *Lock) AcknowledgeFence(vacant bool) ha.FenceAck {
	uid := p.fenceCommand()
	if uid == "" || p.HoldsLock() {
		return ha.FenceAck{}
	}
	if !p.lease.Armed() {
		if !vacant {
			return ha.FenceAck{}
		}
		return ha.FenceAck{Command: uid}
	}
	p.CancelGrace()
	// The remaining time is not counted down, because each change would cause another status write.
	if resetBy := p.lease.ResetBy(); uid != p.fenceAck.Command || resetBy != p.resetBy {
		p.resetBy = resetBy
		p.fenceAck = ha.FenceAck{Command: uid, ResetIn: max(resetBy.Sub(p.env.Monotonic()), 1)}
	}
	fed, timeout, _ := p.lease.Fed()
	p.fenceAck.TooLate = p.env.Monotonic()+resumeTime > fed.Add(timeout)
	return p.fenceAck
}

// resumeTime is how many seconds it takes to withdraw a fencing: the master reads the acknowledgement and writes its status, and
// the LRM refreshes its lock twice.
const resumeTime = 2

// fenceCommand returns the lowest UID of the services of this node that are in state fence, or "".
func (p *Lock) fenceCommand() (uid string) {
	if p.round.NodeState != ha.NodeFence {
		return ""
	}
	for _, s := range p.round.LocalServices {
		if s.Node != p.round.Node || s.State != ha.Fence {
			continue
		}
		if uid == "" || s.UID < uid {
			uid = s.UID
		}
	}
	return uid
}

// CloseIfVacant closes the watchdog of a node that has lost its lock and has no guests. A reset would stop nothing there.
func (p *Lock) CloseIfVacant() (closed bool, err error) {
	if p.queue.Len() > 0 || len(p.round.Guests(true)) > 0 {
		return false, nil
	}
	if !p.PrepareClose() || len(p.disarm.running) > 0 {
		return false, nil
	}
	return p.CloseWatchdog()
}
