package decide

import (
	"pveha/crm/retry"
	"pveha/internal/ha"
)

// delay ends the step of a service that has to stay as it is for now, and records why.
func (s *service) delay(reason ha.Wait) error {
	Set(&s.waits, s.sid, reason)
	return nil
}

// retryWait returns what a service in state error waits for.
func retryWait(c retry.Case) ha.Wait {
	switch c.Obstacle() {
	case retry.Pausing:
		return ha.WaitRetry.Until(c.Due(), c.Policy.ID)
	case retry.None, retry.Disarmed, retry.NodeAway:
		return ha.WaitRetry.UntilEvent(c.Policy.ID)
	case retry.NoPolicy, retry.NoRecord, retry.Exhausted, retry.NotWanted, retry.Moved:
	}
	return ha.WaitError.UntilAdminActs()
}
