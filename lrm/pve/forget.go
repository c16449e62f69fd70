package pve

import (
	"time"

	"pveha/internal/ha"
)

// Forgetter frees what it holds for all guests but those that are to be kept. It must not block.
type Forgetter func(keep func(ha.SID) bool)

// forgetInterval is the least time between two calls of a [Forgetter].
const forgetInterval = time.Minute

// forgetRemovedGuests frees what is held for guests that are neither HA resources nor listed in the status.
func (l *LRM) forgetRemovedGuests(status *ha.LRMStatus) {
	if l.forgetters == nil || l.Boot()-l.forgotAt < forgetInterval {
		return
	}
	l.forgotAt = l.Boot()
	services, _, err := l.Services()
	if err != nil {
		return // the next call tries again
	}
	for _, forget := range l.forgetters {
		forget(func(sid ha.SID) bool {
			_, isConfigured := services[sid]
			_, isListed := status.Guests[sid]
			return isConfigured || isListed
		})
	}
}
