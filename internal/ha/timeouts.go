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
	Grace  Seconds // the LRM still updates its watchdog for this long after the last refresh
	Client Seconds // a client of the multiplexer may be silent for this long
	Device Seconds // from the last keep-alive of the multiplexer until the reset, at worst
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
	// DefaultTimeouts let a node survive a network outage of about a minute.
	DefaultTimeouts = Timeouts{Grace: DefaultGrace, Client: DefaultClientTimeout, Device: DefaultDeviceTimeout}
	// FastTimeouts are the shortest. Most clusters need a longer client timeout, see
	// [LeastClientTimeout].
	FastTimeouts = Timeouts{Grace: 0, Client: 15, Device: 5}
	// PerlTimeouts are those of the Perl stack, which has no grace period.
	PerlTimeouts = Timeouts{Client: DefaultClientTimeout, Device: DefaultDeviceTimeout}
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
	// lockBudget is when the node must be dead at the latest, counted from the last refresh
	// of a lock that the other nodes have seen.
	lockBudget = LockLifetime - 5
)

// FeedLimit returns for how long after a lock refresh the watchdog may be updated. The time counts
// from before the call that refreshed the lock, because that call may have been slow.
func (t Timeouts) FeedLimit() Seconds { return max(t.Grace, minFeedLimit) }

// Period returns the time between two refreshes of a lock.
func (t Timeouts) Period() Seconds { return t.Client / refreshesPerTimeout }

// SelfFenceTimeout returns the longest time from the start of a node's last
// successful lock refresh until its reset. Other nodes may not have seen that refresh, but no
// refresh succeeds after they have seen the node leave, so they count from then.
func (t Timeouts) SelfFenceTimeout() Seconds { return t.FeedLimit() + t.Client + t.Device + resetSlack }

// Promise is the former name of [Timeouts.SelfFenceTimeout]. The API of package watchdogmux includes it.
//
// Deprecated: Use SelfFenceTimeout.
func (t Timeouts) Promise() Seconds { return t.SelfFenceTimeout() }

// Outlasts reports whether a node survives if it cannot refresh its lock for so long.
func (t Timeouts) Outlasts(hang time.Duration) bool {
	return time.Duration(t.LongestHang())*time.Second >= hang
}

// LongestHang returns the longest time for which a node survives if it cannot refresh its lock.
func (t Timeouts) LongestHang() Seconds { return t.Grace + t.Client - t.Period() - hangReserve }

// LeastClientTimeout returns the shortest client timeout with which a node survives writes that
// hang for the given time, or the maximum timeout if none is enough. It ignores the grace period,
// because a daemon that is blocked in a call cannot use it.
func LeastClientTimeout(hang time.Duration) Seconds {
	t := FastTimeouts
	for t.Client < DefaultClientTimeout && !t.Outlasts(hang) {
		t.Client++
	}
	return t.Client
}

// Fit returns the timeouts that a running daemon adopts when writes can hang for the given time.
//
// The node may be lost before it has published the new timeouts, so the master applies Fit to the
// published ones too. That master may run an earlier release. Fit must therefore never return
// longer timeouts than it did in earlier releases, or the master would recover guests that still
// run.
func (t Timeouts) Fit(hang time.Duration) Timeouts {
	t.Client = max(t.Client, LeastClientTimeout(hang))
	return t
}

// FitGrace returns the timeouts with the default grace period, if even the longest client timeout does
// not outlast a hang. A slow device may leave room for only a part of it.
//
// No master anticipates this, unlike [Timeouts.Fit]. So a daemon has to decide on it before it first
// publishes its timeouts, and must not lengthen its grace period afterwards.
func (t Timeouts) FitGrace(hang time.Duration) Timeouts {
	if t.Fit(hang).Outlasts(hang) {
		return t
	}
	t.Grace = DefaultGrace
	return t.FitLock()
}

// LockOverrun returns by how many seconds the reset can exceed lockBudget, or 0. It assumes the
// worst case: the last refresh succeeded only on this node, and the client has the longest timeout.
func (t Timeouts) LockOverrun() Seconds {
	t.Client = DefaultClientTimeout
	return max(0, t.Period()+t.SelfFenceTimeout()-lockBudget)
}

// FitLock shortens the grace period by [Timeouts.LockOverrun], to compensate for a slow watchdog
// device that might otherwise reset the node after its lock has expired.
func (t Timeouts) FitLock() Timeouts {
	t.Grace = max(0, t.Grace-t.LockOverrun())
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
		value, low, high Seconds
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
