package linkwatch

import (
	"time"

	"pveha/internal/ha"
)

// A link flaps if it has changed more than flapLimit times without being stable for stableTime in between.
const (
	flapLimit  = 6
	stableTime = 10 * time.Second
)

// damper limits how often the reported state of one link changes. A new fault is always reported at once. While the
// link flaps, any other change waits until it is stable.
type damper struct {
	observed, reported observation
	changes            int
	changedAt          time.Time
	faultSince         ha.Epoch
}

// observe takes the current state, and reports whether it differs from the previous one.
func (d *damper) observe(current observation, now time.Time) (changed bool) {
	if now.Sub(d.changedAt) >= stableTime {
		d.changes = 0
	}
	changed = current != d.observed
	if changed {
		d.observed = current
		d.changedAt = now
		d.changes++
	}
	newFault := current.fault != "" && d.reported.fault == ""
	if newFault {
		d.faultSince = ha.Epoch(now.Unix())
	}
	if newFault || d.changes <= flapLimit {
		d.reported = current
	}
	return changed
}

// due returns when a change that is held back can be reported.
func (d *damper) due() (at time.Time, held bool) {
	return d.changedAt.Add(stableTime), d.reported != d.observed
}

func (d *damper) condition() ha.Condition {
	if d.reported.fault == "" {
		return ha.Condition{}
	}
	return ha.Condition{Fault: d.reported.fault, Since: d.faultSince}
}
