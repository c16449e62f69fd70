package barrier

import "pveha/node/barrier/seal"

// WatchMembers keeps the record of contacts valid while the node has no quorum, and the daemon has no other use for
// the barrier. A node without quorum helps no other node to one.
func (b *Barrier) WatchMembers() {
	if b.hasView() {
		return
	}
	if members, err := b.env.ClusterMembers(); err == nil && !members.Quorate() {
		b.Invalidate()
		b.takeOver()
		b.withdrawProgress()
		b.absent.watch(b.env.Monotonic())
		b.absent.interrupt(b.members, &b.lists)
		b.absent.loseQuorum()
	}
}

// takeOver reads what the previous process has left: its progress and, for an LRM, its record of contacts.
func (b *Barrier) takeOver() {
	if b.tookOver {
		return
	}
	b.tookOver = true
	b.inherited = b.takeProgress()
	if b.daemon != lrmDaemon {
		return
	}
	h, err := seal.Take(b.env, b.boot, b.env.Monotonic())
	if err != nil {
		b.exchange.warn("ignoring %s, so starts may wait longer for absent nodes - %v", seal.File, err)
	}
	if h != nil {
		b.absent.resume(*h)
	}
}

// Handover returns the record of contacts as the next LRM would get it if this one exited now.
func (b *Barrier) Handover() seal.Handover {
	h := seal.Handover{Boot: b.boot, Stopped: b.absent.watched, Contacts: b.absent.contacts}
	if b.hasView() {
		h.Membership = b.members.version
	}
	return h
}

// StopWatching saves the record of contacts for the next LRM. It must be the last call of an LRM that exits.
func (b *Barrier) StopWatching() {
	if len(b.absent.contacts) > 0 {
		b.env.SaveLocal(seal.File, b.Handover().Encode())
	}
}
