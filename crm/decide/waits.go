package decide

import (
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// delay ends the step of a service that has to stay as it is for now, and records why.
func (s *service) delay(reason ha.Wait) error {
	lazymap.Set(&s.waits, s.sid, reason)
	return nil
}

// retryWait returns what a service in state error waits for.
func retryWait(c RetryCase) ha.Wait {
	switch c.Obstacle() {
	case RetryPausing:
		return ha.WaitRetry.UntilEpoch(c.Due(), c.Policy.ID)
	case RetryAllowed, RetryDisarmed, RetryNodeAway:
		return ha.WaitRetry.UntilEvent(c.Policy.ID)
	case RetryNoPolicy, RetryNoRecord, RetryExhausted, RetryNotWanted, RetryMoved:
	}
	return ha.WaitError.UntilAdminActs()
}
