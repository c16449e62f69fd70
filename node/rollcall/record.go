package rollcall

import (
	"slices"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// The record of a node is its answer in the status of its LRM. It outlives the daemons, but not a
// boot: while the node was off, a person or a device may have told the others so.

// recall begins anew, with what the LRM of this node has written last.
func (r *Roll) recall() bool {
	own, err := r.env.ReadLRMStatus(r.node)
	if ha.OfOneFile(err) {
		own, err = &ha.LRMStatus{}, nil
	}
	if r.current, r.record = false, (ha.Answer{}); err != nil {
		return false
	}
	if a, age := own.Answer, r.env.Now()-own.Timestamp; a.Boot == r.boot {
		r.record = ha.Answer{Boot: a.Boot, Left: slices.Clone(a.Left), Current: a.Current && max(age, -age) < aMoment}
	}
	clear(r.down)
	if !r.record.Current {
		r.rejoined = true
		r.crashed = r.crashed || r.wasResetWithGuests(own)
		return true
	}
	for _, node := range own.Answer.Down {
		r.down[node] = true
	}
	return true
}

// wasResetWithGuests reports whether an earlier boot has ended while guests ran here, and the files say
// that no master has recovered them since.
func (r *Roll) wasResetWithGuests(own *ha.LRMStatus) bool {
	if own.Boot == r.boot || own.WatchdogClosed || len(own.Guests) == 0 {
		return false
	}
	status, err := r.env.ReadManagerStatus()
	if err != nil {
		return true
	}
	for sid := range own.Guests {
		if s := status.ServiceStatus[sid]; s != nil && s.Node == r.node && s.State == ha.Started {
			return true
		}
	}
	return false
}

// Answer returns what the LRM of this node has to publish, or false if that is not known.
func (r *Roll) Answer() (ha.Answer, bool) {
	current, v := r.Current(), r.last
	if r.doubt.Load() {
		return ha.Answer{}, false
	}
	if current {
		r.record.Boot = r.boot
		// Only a part that could go on by itself is waited for by the others.
		if v.alike() || !v.mayGoOn(v.isOffline) {
			r.record.Left = nil
		} else if v.mayGoOn(v.isOnline) {
			r.record.Left = r.left(v)
		}
		// The answers are collected now, as a node that is lost later cannot give one.
		r.awaitAll(v)
		if r.doubt.Load() {
			return ha.Answer{}, false
		}
	}
	q, err := r.env.Read(pmxcfsio.RollCallFile)
	if err != nil {
		return ha.Answer{}, false
	}
	if echo := questions(q).digest(); echo != r.echo {
		r.echo = echo
		r.reports.run(v) // a node calls the roll when it closes its watchdog over guests
	}
	return ha.Answer{
		Down:   v.nodes(func(node string) bool { return r.down[node] }),
		Awaits: r.awaits, Timed: r.timed && r.awaits != nil, Boot: r.record.Boot, Current: current,
		Echo: r.echo, Left: slices.Clone(r.record.Left), Lost: v.nodes(r.lost),
	}, true
}

// lost reports whether a node is offline, and was seen so recently that it may still run guests.
func (r *Roll) lost(node string) bool {
	at, met := r.met[node]
	return met && r.last.isOffline(node) && !r.last.alike() && r.seen-at < TimeToDie
}

// left returns the offline nodes without which this one has gone on. The loser of a cut may see them
// leave before it loses quorum. So that counts only when this node has since written that they are lost.
func (r *Roll) left(v view) []string {
	own, err := r.env.ReadLRMStatus(r.node)
	return v.nodes(func(node string) bool {
		return v.isOffline(node) && r.expect(!r.lost(node) || slices.Contains(r.record.Left, node) ||
			err == nil && slices.Contains(own.Answer.Lost, node) && r.seen > r.calm+1)
	})
}
