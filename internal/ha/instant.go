package ha

// Instant is a reading of the monotonic clock, in whole seconds. It has a meaning only on the node that took it, and
// only until that node boots again. Every deadline that protects a guest is an Instant, because a wall clock can be set.
//
// Instant, [Epoch] and [Seconds] are distinct types, so that code which mixes them does not compile.
type Instant int64

// Add returns the instant that is d later.
func (t Instant) Add(d Seconds) Instant { return t + Instant(d) }

// Sub returns how much later t is than u.
func (t Instant) Sub(u Instant) Seconds { return Seconds(t - u) }

// Seconds is a duration in whole seconds.
type Seconds int64

// ClockOffset returns how far the wall clock is ahead of the monotonic one, from readings of both at the same moment.
// It changes only when the wall clock is set.
func ClockOffset(wall Epoch, now Instant) Seconds { return Seconds(wall) - Seconds(now) }
