// Package retry decides when a service in state error is tried again. It does no I/O.
package retry

import (
	"fmt"

	"pveha/internal/ha"
)

// Policy is what a retry policy asks for. Times are in seconds. The zero value is no policy.
type Policy struct {
	ID              string
	Pause, MaxPause ha.Epoch
	Tries           int // 0: no limit
}

// Steady is for how long a guest has to run until its tries are forgotten, in seconds.
const Steady = 600

// PauseAfter returns the pause that follows so many tries. Each is twice as long as the one before.
func (p Policy) PauseAfter(tries int) ha.Epoch {
	pause := p.Pause
	for ; tries > 0 && pause > 0 && pause < p.MaxPause; tries-- {
		pause *= 2
	}
	return min(pause, max(p.MaxPause, p.Pause))
}

// Obstacle is why a service is not tried again.
type Obstacle int

// The obstacles.
const (
	None      Obstacle = iota
	NoPolicy           // nobody has asked for it
	NoRecord           // nothing shows that the error came from failed starts
	Exhausted          // it has had its tries
	NotWanted          // it is not to run
	Disarmed           // the stack is
	Moved              // its guest is on another node than the service
	NodeAway           // its node is lost or in maintenance, or its LRM takes no orders
	Pausing            // it is not due yet
)

// Case is a service in state error.
type Case struct {
	Policy Policy
	Record ha.Retry
	Now    ha.Epoch

	Wanted, Armed, AtHome, NodeReady bool
}

// Due returns when the pause is over.
func (c Case) Due() ha.Epoch { return c.Record.Failed + c.Policy.PauseAfter(c.Record.Tries) }

// Obstacle returns the most lasting reason against a try. With none, the caller still needs to know
// that the guest does not run.
func (c Case) Obstacle() Obstacle {
	switch {
	case c.Policy == Policy{}:
		return NoPolicy
	case c.Record.Failed <= 0:
		return NoRecord
	case c.Policy.Tries > 0 && c.Record.Tries >= c.Policy.Tries:
		return Exhausted
	case !c.Wanted:
		return NotWanted
	case !c.Armed:
		return Disarmed
	case !c.AtHome:
		return Moved
	case !c.NodeReady:
		return NodeAway
	case c.Now < c.Due():
		return Pausing
	}
	return None
}

// Carried returns what is left of a record when its service enters a state. Once a person has had it
// stopped, the count begins anew.
func Carried(r ha.Retry, to ha.ServiceState) ha.Retry {
	if to == ha.Stopped {
		return ha.Retry{}
	}
	return ha.Retry{Tries: r.Tries}
}

// Aged returns a record as it is now, given whether the guest runs. Times that lie ahead, because a
// clock was set back, count from now.
func Aged(r ha.Retry, running bool, now ha.Epoch) ha.Retry {
	r.Failed = min(r.Failed, now)
	switch {
	case !running:
		r.Runs = 0
	case r.Runs == 0 || r.Runs > now:
		r.Runs = now
	case now-r.Runs >= Steady:
		return ha.Retry{}
	}
	return r
}

// Tries returns a number of tries in words.
func Tries(n int) string {
	if n == 1 {
		return "one try"
	}
	return fmt.Sprintf("%d tries", n)
}
