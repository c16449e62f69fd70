package ha

import (
	"encoding/json"

	"pveha/internal/perljson"
)

// A status publishes its self-fencing timeout under two keys. "watchdog" has the individual
// timeouts. "promise" is for masters before 0.17, which count that many seconds from the last lock
// refresh that they have seen. A refresh can go unseen, so the only safe value is the lifetime of
// the lock. Those releases withdraw the timeout by removing "promise" alone.

// LegacyTimeoutKey returns the value of "promise" that goes with these timeouts, which may be zero.
func LegacyTimeoutKey(t Timeouts) Seconds {
	if t == (Timeouts{}) {
		return 0
	}
	return LockLifetime
}

// PublishedTimeouts returns the timeouts of the watchdog that protects the agent lock; zero for none.
func (l *LRMStatus) PublishedTimeouts() Timeouts { return publishedTimeouts(l.Promise, l.Watchdog) }

// PublishedTimeouts returns the timeouts after which the master is dead or has stepped down; zero for none.
func (m *ManagerStatus) PublishedTimeouts() Timeouts { return publishedTimeouts(m.Promise, m.Watchdog) }

func publishedTimeouts(key Seconds, t Timeouts) Timeouts {
	if key == 0 || !t.plausible() {
		return Timeouts{}
	}
	return t
}

// watchdog reads the key "watchdog". A value of an unknown form, such as one with an additional
// timeout, is treated as missing.
func (p *statusParser) watchdog() Timeouts {
	var raw map[string]json.RawMessage
	p.Extra(&raw, "watchdog")
	var seconds map[string]Seconds
	if json.Unmarshal(raw["watchdog"], &seconds) != nil {
		return Timeouts{}
	}
	grace, given := seconds["grace"]
	if t := (Timeouts{grace, seconds["client"], seconds["device"]}); given && len(seconds) == 3 && t.plausible() {
		return t
	}
	return Timeouts{}
}

func writeWatchdog(w *perljson.Writer, t Timeouts) {
	if t == (Timeouts{}) {
		return
	}
	w.Key("watchdog")
	w.Open(nil)
	w.Int("client", int64(t.Client))
	w.Int("device", int64(t.Device))
	w.Int("grace", int64(t.Grace))
	w.Close()
}
