package placement

import (
	"slices"

	"pveha/internal/ha"
)

// A node that was fenced FlappingFences times within Window seconds counts as flapping until Window
// seconds after the last fencing.
const (
	FlappingFences = 3
	Window         = 3600
)

// clockSlack is how far the clocks of two masters may differ, in seconds.
const clockSlack = 60

// CountFencing returns the record of a node that is fenced now. One absence counts once, although the
// master fences a node again for each service that turns up there.
func CountFencing(f ha.Fenced, now ha.Epoch) ha.Fenced {
	if f.Away {
		return f
	}
	kept := f.Times[max(len(f.Times)-(FlappingFences-1), 0):]
	return ha.Fenced{Times: append(slices.Clone(kept), now), Away: true}
}

// FencingsMatter reports whether a record is still needed. One from the future is not: a clock was set back.
func FencingsMatter(f ha.Fenced, now ha.Epoch) bool {
	if len(f.Times) == 0 {
		return false
	}
	age := now.Sub(f.Times[len(f.Times)-1])
	return age >= -clockSlack && age < Window
}

// FailbackHeldUntil returns until when a node is flapping, 0 if it is not.
func FailbackHeldUntil(f ha.Fenced, now ha.Epoch) ha.Epoch {
	n := len(f.Times)
	if n < FlappingFences || !FencingsMatter(f, now) || f.Times[n-1].Sub(f.Times[n-FlappingFences]) > Window {
		return 0
	}
	return f.Times[n-1] + Window
}
