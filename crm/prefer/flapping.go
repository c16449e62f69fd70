package prefer

import (
	"slices"

	"pveha/internal/ha"
)

// A node that was fenced Fences times within Window seconds is flapping for as long after the last time.
const (
	Fences = 3
	Window = 3600
)

// clockSlack is how far the clocks of two masters may differ, in seconds.
const clockSlack = 60

// Count returns the record of a node that is fenced now. One absence counts once, although the
// master fences a node again for each service that turns up there.
func Count(f ha.Fenced, now ha.Epoch) ha.Fenced {
	if f.Away {
		return f
	}
	kept := f.Times[max(len(f.Times)-(Fences-1), 0):]
	return ha.Fenced{Times: append(slices.Clone(kept), now), Away: true}
}

// Matters reports whether a record is still needed. One from the future is not: a clock was set back.
func Matters(f ha.Fenced, now ha.Epoch) bool {
	if len(f.Times) == 0 {
		return false
	}
	age := now - f.Times[len(f.Times)-1]
	return age >= -clockSlack && age < Window
}

// HeldUntil returns until when a node is flapping, 0 if it is not.
func HeldUntil(f ha.Fenced, now ha.Epoch) ha.Epoch {
	n := len(f.Times)
	if n < Fences || !Matters(f, now) || f.Times[n-1]-f.Times[n-Fences] > Window {
		return 0
	}
	return f.Times[n-1] + Window
}
