package safety

import (
	"fmt"
	"sync/atomic"
)

// Violation is the error for an act that was refused because an assertion does not hold. It indicates a defect.
type Violation struct {
	Act    string // as in "to start vm:100"
	Reason string
}

func (v *Violation) Error() string {
	return fmt.Sprintf("safety check failed, refusing %s: %s. This is a defect of pve-ha-go, please report it", v.Act, v.Reason)
}

// panics is set by [PanicOnViolation].
var panics atomic.Bool

// PanicOnViolation makes every violation in this process panic, so that a test cannot overlook it. No installed program
// calls it.
func PanicOnViolation() { panics.Store(true) }

// violated returns the error for a failed assertion.
func violated(act, reason string) error {
	violation := &Violation{Act: act, Reason: reason}
	if panics.Load() {
		panic(violation)
	}
	return violation
}
