package lrm

import "pveha/internal/ha"

// notifyOfDownGuests notifies the administrator of guests that stay down anywhere in the cluster, if this LRM is the
// one that watches them. See package downtime.
func (l *LRM) notifyOfDownGuests() {
	if l.file.failing { // its replica may no longer get the writes of the others, which do not count on this LRM
		return
	}
	if !l.round.Full || !l.downtime.Due(l.env.Monotonic()) || !l.env.Quorate() {
		return
	}
	online, err := l.env.Online()
	if err != nil {
		return
	}
	own := &ha.LRMStatus{Guests: l.inventory.Guests(), Waits: l.waits.guests(), Answer: l.file.answer}
	if n, due := l.downtime.Check(l.env, online, own); due {
		l.env.Alert(n.Subject, n.Text)
	}
}
