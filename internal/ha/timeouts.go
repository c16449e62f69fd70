package ha

import (
	"fmt"
	"time"
)

// LockLifetime is the time from the last refresh of a lock until it expires, in seconds
// (CFS_LOCK_TIMEOUT of pmxcfs).
const LockLifetime = 120

// Timeouts say how soon a node is reset when a daemon cannot refresh its lock. All are
// in seconds.
type Timeouts struct {
	Grace  Epoch // the LRM still updates its watchdog for this long after the last refresh
	Client Epoch // a client of the multiplexer may be silent for this long
	Device Epoch // from the last keep-alive of the multiplexer until the reset, at worst
}

// The default timeouts, in seconds.
const (
	// DefaultGrace lets a node survive if its cluster file system hangs for a minute: the
	// last refresh is up to 10 seconds older, and the multiplexer waits for 60. The Perl
	// stack has no grace period, and its node is reset within the minute.
	DefaultGrace = 20
	// DefaultClientTimeout and DefaultDeviceTimeout are those of the C multiplexer.
	DefaultClientTimeout = 60
	DefaultDeviceTimeout = 10
)

// The profiles.
var (
	// DefaultTimeouts let a node survive a cut of about 50 seconds.
	DefaultTimeouts = Timeouts{Grace: DefaultGrace, Client: DefaultClientTimeout, Device: DefaultDeviceTimeout}
	// FastTimeouts are the shortest. Most clusters need a longer client timeout, see
	// [LeastClientTimeout].
	FastTimeouts = Timeouts{Grace: 0, Client: 15, Device: 5}
)

const (
	// minFeedLimit is the time that a refresh may take if there is no grace period.
	minFeedLimit = 3
	// resetSlack covers the multiplexer's tick of half a second, and the second that it
	// may take to exit.
	resetSlack = 2
	// refreshesPerTimeout is the ratio of the Perl stack: 60 seconds to 10.
	refreshesPerTimeout = 6
	// hangReserve is what a daemon needs to refresh its lock after writes have hung.
	hangReserve = 2
)

// FeedLimit returns the age of the last refresh from which on the watchdog must not be
// updated. The age counts from before the call that refreshed the lock.
func (t Timeouts) FeedLimit() Epoch { return max(t.Grace, minFeedLimit) }

// Period returns the time between two refreshes of a lock.
func (t Timeouts) Period() Epoch { return t.Client / refreshesPerTimeout }

// Promise returns how long after the begin of its last successful refresh a node is dead, at
// the latest. Other nodes may not have seen that refresh. But none begins after they have seen
// the node leave.
func (t Timeouts) Promise() Epoch { return t.FeedLimit() + t.Client + t.Device + resetSlack }

// Outlasts reports whether a node survives if it cannot refresh its lock for so long.
func (t Timeouts) Outlasts(hang time.Duration) bool {
	return time.Duration(t.Grace+t.Client-t.Period()-hangReserve)*time.Second >= hang
}

// LeastClientTimeout returns the shortest client timeout that outlasts a hang, or else the
// longest there is. It does not count on a grace period, in which a call may hang too.
func LeastClientTimeout(hang time.Duration) Epoch {
	t := FastTimeouts
	for t.Client < DefaultClientTimeout && !t.Outlasts(hang) {
		t.Client++
	}
	return t.Client
}

// Fit returns the timeouts that a node has in a cluster whose writes can hang for so long.
func (t Timeouts) Fit(hang time.Duration) Timeouts {
	t.Client = max(t.Client, LeastClientTimeout(hang))
	return t
}

// plausible reports whether a multiplexer can have these timeouts.
func (t Timeouts) plausible() bool {
	return t.Grace >= 0 && t.Client >= FastTimeouts.Client && t.Device >= 1 && max(t.Grace, t.Client, t.Device) < LockLifetime
}

// Check returns an error if a timeout is out of range, or contradicts another. The upper
// limits keep the reset well within the lifetime of a lock, on which a master of the Perl
// stack relies.
func (t Timeouts) Check() error {
	for _, r := range []struct {
		name             string
		value, low, high Epoch
	}{
		{"grace period", t.Grace, 0, DefaultTimeouts.Grace},
		{"client timeout", t.Client, FastTimeouts.Client, DefaultTimeouts.Client},
		{"device timeout", t.Device, 3, 20}, // the device is fed once a second
	} {
		switch {
		case r.value < r.low || r.value > r.high:
			return fmt.Errorf("the %s is %d s, and must be from %d to %d s", r.name, r.value, r.low, r.high)
		case r.value > t.Client && t.Client >= FastTimeouts.Client:
			return fmt.Errorf("the %s of %d s is longer than the client timeout of %d s", r.name, r.value, t.Client)
		}
	}
	return nil
}

// timeoutsFormat is the text of [Timeouts], in the log and on the socket of the multiplexer.
const timeoutsFormat = "grace %d s, client %d s, device %d s"

// String returns "grace 20 s, client 60 s, device 10 s".
func (t Timeouts) String() string { return fmt.Sprintf(timeoutsFormat, t.Grace, t.Client, t.Device) }

// ParseTimeouts reads what [Timeouts.String] returns.
func ParseTimeouts(text string) (Timeouts, error) {
	var t Timeouts
	_, err := fmt.Sscanf(text, timeoutsFormat, &t.Grace, &t.Client, &t.Device)
	if err != nil || t.Grace < 0 || t.Period() < 1 || t.Device < 1 {
		return Timeouts{}, fmt.Errorf("not the timeouts of a watchdog: %q", text)
	}
	return t, nil
}
