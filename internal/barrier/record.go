package barrier

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// The record of a node is its answer in the status of its LRM. It outlives the daemons. survivor.go explains
// when it outlives a boot too.

// recall begins anew, with what the LRM of this node has written last.
func (r *Barrier) recall(v view) error {
	r.current = false
	r.record = ha.Answer{}
	own, err := r.readStatus(r.node)
	if err != nil {
		return err
	}
	last := own.Answer
	if last.Boot == r.boot || v.takesTurns() && !r.endedBeforeBoot(last) {
		r.record = ha.Answer{Boot: last.Boot, Left: slices.Clone(last.Left), Fingerprint: last.Fingerprint}
	}
	if err := r.dropOutdatedRecord(); err != nil {
		return err
	}
	age := r.env.Now() - own.Timestamp
	r.record.Current = last.Boot == r.boot && last.Current && max(age, -age) < aMoment || r.wasAwayBriefly(v, own)
	clear(r.down)
	if r.record.Current {
		for _, node := range last.Down {
			r.down[node] = true
		}
	} else {
		r.rejoined = true
		r.crashed = r.crashed || r.wasResetWithGuests(own)
	}
	if len(last.Left) == 0 && !v.alike() && v.mayGoOn(v.isOffline) {
		return r.recallFromMaster(v, own)
	}
	return nil
}

// wasResetWithGuests reports whether an earlier boot has ended while guests ran here, and the files say
// that no master has recovered them since, although there was the time for that.
func (r *Barrier) wasResetWithGuests(own *ha.LRMStatus) bool {
	if own.Boot == r.boot || own.WatchdogClosed || len(own.Guests) == 0 {
		return false
	}
	// Without a fence device, no master recovers a guest before the promise of its node has run out.
	promise := cmp.Or(own.Promised(), ha.DefaultTimeouts).Promise()
	if absence := r.env.Now() - own.Timestamp; absence >= 0 && absence < promise && !own.HardwareFencing {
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

// PrepareAnswer returns what the LRM of this node has to publish, or false if that is not known.
func (r *Barrier) PrepareAnswer() (ha.Answer, bool) {
	current, v := r.EnsureCurrent(), r.last
	if r.doubt.Load() {
		return ha.Answer{}, false
	}
	if current {
		r.record.Boot = r.boot
		// Only a part that could go on by itself is waited for by the others.
		if v.alike() || !v.mayGoOn(v.isOffline) {
			r.setLeft(nil)
		} else if v.mayGoOn(v.isOnline) {
			r.setLeft(r.left(v))
		}
		// The answers are collected now, as a node that is lost later cannot give one.
		r.awaitAll(v)
		if r.doubt.Load() {
			return ha.Answer{}, false
		}
	}
	q, err := r.env.Read(pmxcfsio.RollCallFile)
	if err != nil || !r.sealRecord() {
		return ha.Answer{}, false
	}
	r.saveRecord(v)
	if echo := questions(q).digest(); echo != r.echo {
		r.echo = echo
		r.reports.run(v) // a node calls the roll when it closes its watchdog over guests
	}
	r.missed = v.nodes(func(node string) bool { return r.lost(node) || r.down[node] })
	return ha.Answer{
		Watched: r.watchedVersions(v),
		Down:    v.nodes(func(node string) bool { return r.down[node] }),
		Awaits:  r.awaits, Timed: r.timed && r.awaits != nil, Boot: r.record.Boot, Current: current,
		Echo: r.echo, Left: slices.Clone(r.record.Left), Fingerprint: r.record.Fingerprint, Lost: v.nodes(r.lost),
	}, true
}

// lost reports whether a node is offline, and was seen so recently that it may still run guests.
func (r *Barrier) lost(node string) bool {
	at, met := r.met[node]
	return met && r.last.isOffline(node) && !r.last.alike() && r.seen-at < SelfFenceTimeout
}

// left returns the offline nodes without which this one has gone on. The loser of a cut may see them
// leave before it loses quorum. So that counts only when this node has since written that they are lost.
func (r *Barrier) left(v view) []string {
	own, err := r.env.ReadLRMStatus(r.node)
	return v.nodes(func(node string) bool {
		return v.isOffline(node) && r.expect(!r.lost(node) || slices.Contains(r.record.Left, node) ||
			err == nil && slices.Contains(own.Answer.Lost, node) && r.seen > r.calm+1)
	})
}
