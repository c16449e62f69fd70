package barrier

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// PrepareAnswer returns what the LRM of this node has to publish, or false if that is not known.
func (b *Barrier) PrepareAnswer() (ha.Answer, bool) {
	current := b.EnsureCurrent()
	if current {
		b.awaitAll() // a node that is lost later cannot answer any more
	}
	if !b.hasView() || !b.updateSurvivor() {
		return ha.Answer{}, false
	}
	requests, err := b.env.Read(store.BarrierFile)
	m := b.members
	wasSuspended := b.env.Monotonic().Sub(m.now) > m.maxStall() // the requests may be much newer than the view
	if err != nil || wasSuspended {
		return ha.Answer{}, false
	}
	b.saveFingerprint()
	if echo := requestFile(requests).digest(); echo != b.echo {
		b.echo = echo
		b.exchange.run(m.view) // a new request may come from a new LRM, or from one that closes its watchdog
		b.recordContacts()
	}
	answer := ha.Answer{
		Awaits:      b.replica.awaits,
		Boot:        b.survivor.boot,
		Contacts:    b.absent.published(m.view),
		Contested:   b.survivor.isContested(),
		Current:     current,
		Down:        m.nodes(b.absent.isDownOnRecord),
		Echo:        b.echo,
		Fingerprint: b.survivor.fingerprint,
		Left:        slices.Clone(b.survivor.left),
		Lost:        m.nodes(m.isLost),
		Memberless:  m.staysMemberless(),
		StartAlone:  b.survivor.hasStartAlone(),
		Timed:       b.replica.waitIsTimed(),
	}
	if !m.alwaysConsistent() {
		answer.Protocol = ha.AnswerProtocol
	}
	return answer, true
}

// updateSurvivor brings the record of the survivor up to date, and reports whether it can be published.
func (b *Barrier) updateSurvivor() bool {
	m, s := b.members, &b.survivor
	recordsDeparture := false
	if b.replica.current {
		s.boot = b.boot
		if m.alwaysConsistent() || !m.canHaveQuorum(m.isOffline) {
			s.rejoin(m, &b.request)
		} else {
			recordsDeparture = !m.isMinority() && !slices.Equal(s.left, m.nodes(m.isOffline))
		}
	}
	if !recordsDeparture && !s.isContested() && !s.lacksFingerprint() {
		return true
	}
	f, err := b.readFiles(m.view)
	if err != nil {
		return false
	}
	// The membership is read last, so that the writes of a node that is just returning are not in the fingerprint.
	if members, err := b.env.ClusterMembers(); err != nil || members.Version != m.version {
		return false
	}
	in := b.inputsWith(f)
	if recordsDeparture {
		s.addDeparted(in)
		b.env.Poll()
	}
	s.settle(in)
	if s.lacksFingerprint() {
		s.fingerprint = f.fingerprintOf(s.left)
	}
	return true
}

// saveFingerprint brings survivorFile up to date.
func (b *Barrier) saveFingerprint() {
	text := cmp.Or(b.survivor.fingerprint, noRecord)
	if b.members.alwaysConsistent() || text == b.savedFingerprint {
		return
	}
	b.savedFingerprint = text
	b.env.SaveLocal(survivorFile, []byte(text))
}
