package decide

import (
	"fmt"

	"pveha/internal/ha"
)

// This file decides when a service in state error is tried again. It does no I/O.

// RetryPolicy is what a retry policy asks for. Times are in seconds. The zero value is no policy.
type RetryPolicy struct {
	ID              string
	Pause, MaxPause ha.Seconds
	Tries           int // 0: no limit
}

// RetryResetAfter is for how long a guest has to run until its tries are forgotten, in seconds.
const RetryResetAfter = 600

// PauseAfter returns the pause that follows so many tries. Each is twice as long as the one before.
func (p RetryPolicy) PauseAfter(tries int) ha.Seconds {
	pause := p.Pause
	for ; tries > 0 && pause > 0 && pause < p.MaxPause; tries-- {
		pause *= 2
	}
	return min(pause, max(p.MaxPause, p.Pause))
}

// RetryObstacle is why a service is not tried again.
type RetryObstacle int

// The obstacles.
const (
	RetryAllowed   RetryObstacle = iota
	RetryNoPolicy                // nobody has asked for it
	RetryNoRecord                // nothing shows that the error came from failed starts
	RetryExhausted               // the maximum number of tries is reached
	RetryNotWanted               // it is not to run
	RetryDisarmed                // HA is disarmed
	RetryMoved                   // its guest is on another node than the service
	RetryNodeAway                // its node is lost or in maintenance, or its LRM takes no commands
	RetryPausing                 // it is not due yet
)

// RetryCase is a service in state error.
type RetryCase struct {
	Policy RetryPolicy
	Record ha.Retry
	Now    ha.Epoch

	Wanted, Armed, AtHome, NodeReady bool
}

// Due returns when the pause is over.
func (c RetryCase) Due() ha.Epoch { return c.Record.Failed.Add(c.Policy.PauseAfter(c.Record.Tries)) }

// Obstacle returns the most permanent reason against a retry. Even if there is none, the caller has
// to verify that the guest is stopped.
func (c RetryCase) Obstacle() RetryObstacle {
	switch {
	case c.Policy == RetryPolicy{}:
		return RetryNoPolicy
	case c.Record.Failed <= 0:
		return RetryNoRecord
	case c.Policy.Tries > 0 && c.Record.Tries >= c.Policy.Tries:
		return RetryExhausted
	case !c.Wanted:
		return RetryNotWanted
	case !c.Armed:
		return RetryDisarmed
	case !c.AtHome:
		return RetryMoved
	case !c.NodeReady:
		return RetryNodeAway
	case c.Now < c.Due():
		return RetryPausing
	}
	return RetryAllowed
}

// carryRetry returns the part of a retry record that survives a change of state. The count restarts
// once the administrator has stopped the service.
func carryRetry(r ha.Retry, to ha.ServiceState) ha.Retry {
	if to == ha.Stopped {
		return ha.Retry{}
	}
	return ha.Retry{Tries: r.Tries}
}

// ageRetry returns a record as it is now, given whether the guest runs. Times that lie ahead, because a
// clock was set back, count from now.
func ageRetry(r ha.Retry, running bool, now ha.Epoch) ha.Retry {
	r.Failed = min(r.Failed, now)
	switch {
	case !running:
		r.Runs = 0
	case r.Runs == 0 || r.Runs > now:
		r.Runs = now
	case now.Sub(r.Runs) >= RetryResetAfter:
		return ha.Retry{}
	}
	return r
}

// FormatTries returns a number of tries in words.
func FormatTries(n int) string {
	if n == 1 {
		return "one try"
	}
	return fmt.Sprintf("%d tries", n)
}
