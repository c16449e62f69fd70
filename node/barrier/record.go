package barrier

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// The record of a node is the last answer in its LRM status. It lets a restarted daemon continue
// where the previous process stopped. survivor.go explains when it also remains valid across a
// boot.

// restoreRecord resets the state to what the LRM of this node has written last.
func (b *Barrier) restoreRecord(v view) error {
	b.current = false
	b.record = ha.Answer{}
	own, err := b.readStatus(b.node)
	if err != nil {
		return err
	}
	last := own.Answer
	if b.recordIsValid(v, last) {
		b.record = ha.Answer{Boot: last.Boot, Left: slices.Clone(last.Left), Fingerprint: last.Fingerprint}
	}
	if err := b.dropOutdatedRecord(); err != nil {
		return err
	}
	age := b.env.Now() - own.Timestamp
	wasCurrentJustNow := last.Boot == b.boot && last.Current && max(age, -age) < minRejoinTime
	b.record.Current = wasCurrentJustNow || b.wasAwayBriefly(v, own)
	clear(b.down)
	if b.record.Current {
		for _, node := range last.Down {
			b.down[node] = true
		}
	} else {
		b.rejoined = true
		b.crashed = b.crashed || b.wasResetWithGuests(own)
	}
	if len(last.Left) > 0 || v.alwaysConsistent() || !v.canHaveQuorum(v.isOffline) {
		return nil
	}
	return b.restoreFromFiles(v, own)
}

// recordIsValid reports whether the last answer of this node still counts. Only that of a survivor outlasts a boot.
func (b *Barrier) recordIsValid(v view, last ha.Answer) bool {
	if last.Boot == b.boot {
		return true
	}
	return v.quorumAlternates() && b.belongsToDisk(last)
}

// wasResetWithGuests reports whether an earlier boot has ended while guests ran here, and the files say
// that no master has recovered them since, although there was the time for that.
func (b *Barrier) wasResetWithGuests(own *ha.LRMStatus) bool {
	if own.Boot == b.boot || own.WatchdogClosed || len(own.Guests) == 0 {
		return false
	}
	// Without a fence device, no master recovers a guest before the self-fencing timeout of its node has run out.
	selfFenceTimeout := cmp.Or(own.PublishedTimeouts(), ha.DefaultTimeouts).SelfFenceTimeout()
	if absence := b.env.Now() - own.Timestamp; absence >= 0 && absence < selfFenceTimeout && !own.HardwareFencing {
		return false
	}
	status, err := b.env.ReadManagerStatus()
	if err != nil {
		return true
	}
	for sid := range own.Guests {
		if s := status.ServiceStatus[sid]; s != nil && s.Node == b.node && s.State == ha.Started {
			return true
		}
	}
	return false
}

// PrepareAnswer returns what the LRM of this node has to publish, or false if that is not known.
func (b *Barrier) PrepareAnswer() (ha.Answer, bool) {
	current, v := b.EnsureCurrent(), b.last
	if b.invalidated.Load() {
		return ha.Answer{}, false
	}
	if current {
		b.record.Boot = b.boot
		// Only a part that could continue by itself is waited for by the others.
		if v.alwaysConsistent() || !v.canHaveQuorum(v.isOffline) {
			b.setLeft(nil)
		} else if v.canHaveQuorum(v.isOnline) {
			b.setLeft(b.collectDeparted(v))
		}
		// The answers are collected now, as a node that is lost later cannot give one.
		b.awaitAll(v)
		if b.invalidated.Load() {
			return ha.Answer{}, false
		}
	}
	q, err := b.env.Read(store.BarrierFile)
	if err != nil || !b.sealRecord() {
		return ha.Answer{}, false
	}
	b.saveRecord(v)
	if echo := requestFile(q).digest(); echo != b.echo {
		b.echo = echo
		b.reports.run(v) // a new request may mean that a node is closing its watchdog
	}
	b.missed = v.nodes(func(node string) bool { return b.lost(node) || b.down[node] })
	absent, watched := b.describeAbsences(v)
	return ha.Answer{
		Absent: absent, Watched: watched,
		Down:   v.nodes(func(node string) bool { return b.down[node] }),
		Awaits: b.awaits, Timed: b.timed && b.awaits != nil, Boot: b.record.Boot, Current: current,
		Echo: b.echo, Left: slices.Clone(b.record.Left), Fingerprint: b.record.Fingerprint, Lost: v.nodes(b.lost),
	}, true
}

// lost reports whether a node is offline, and was seen so recently that it may still run guests.
func (b *Barrier) lost(node string) bool {
	at, met := b.lastOnline[node]
	seenRecently := met && b.refreshed-at < SelfFenceTimeout
	return seenRecently && b.last.isOffline(node) && !b.last.alwaysConsistent()
}

// collectDeparted returns the offline nodes without which this one has continued. The minority of a partition
// may also see nodes leave before it loses quorum. So a departure counts only after this node has
// successfully written that the node is lost.
func (b *Barrier) collectDeparted(v view) []string {
	own, err := b.env.ReadLRMStatus(b.node)
	counts := func(node string) bool {
		lossIsWritten := err == nil && slices.Contains(own.Answer.Lost, node) && b.refreshed > b.stableSince+1
		return !b.lost(node) || slices.Contains(b.record.Left, node) || lossIsWritten
	}
	return v.nodes(func(node string) bool { return v.isOffline(node) && b.pollUnless(counts(node)) })
}
