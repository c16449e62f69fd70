package ha

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// IsolationPolicy determines what a node does when its watchdog is about to expire. With the zero
// value, the node is reset.
type IsolationPolicy struct {
	Stop       bool    // stop the guests and stay up
	StopTime   Seconds // the seconds allowed for stopping the guests
	ResetAfter Seconds // reset anyway if still without quorum after this many seconds; 0 means never
}

// DefaultStopTime is the default of [IsolationPolicy.StopTime], in seconds.
const DefaultStopTime = 10

// MinStopTime is the least time in which a stop of the guests is attempted, in seconds.
const MinStopTime = 3

// Lead returns how many seconds before the client timeout expires the node begins to stop its guests, or 0 if it is
// reset instead. It is at most a third of the timeout, which leaves most of the time for regaining quorum.
//
// hang is how long the failure of other nodes can stall writes, with or without a loss of quorum. A node has to outlast
// that with its guests, so only the time beyond it is available for the stop.
func (p IsolationPolicy) Lead(t Timeouts, hang time.Duration) Seconds {
	if !p.Stop {
		return 0
	}
	for lead := min(p.StopTime, t.Client/3); lead >= MinStopTime; lead-- {
		if t.Outlasts(hang + time.Duration(lead)*time.Second) {
			return lead
		}
	}
	return 0
}

// Outage estimates the longest network outage that a node with these timeouts survives without
// stopping its guests, and the time after which it stops them at the latest, both in seconds.
//
// The first estimate assumes that a hanging refresh uses up the grace period. Without a grace
// period, the last watchdog update may precede the outage by one refresh period. Rejoining the
// cluster takes a few more seconds.
func (p IsolationPolicy) Outage(t Timeouts, hang time.Duration) (survived, stopped Seconds) {
	const join = 5
	left := t.Client - p.Lead(t, hang)
	return max(left+min(t.Grace-t.Period(), 0)-join, 0), t.Grace + left
}

// IsolationFile holds the [Isolation] record of the local node. It does not survive a reboot.
const IsolationFile = "/run/pve-ha-lrm/isolation.json"

// Isolation is the record of a node that has stopped its guests in place of a reset, and is not back in the
// cluster. Times are by its wall clock.
type Isolation struct {
	Since   Epoch   `json:"since" doc:"When it has stopped them, in seconds since 1970."`
	Stopped []SID   `json:"stopped" doc:"The services that it has stopped."`
	ResetAt Epoch   `json:"reset_at,omitempty" doc:"When it lets its watchdog run out if it is still without quorum; absent for never."`
	Uptime  Instant `json:"uptime" doc:"The same moment as since, in seconds since its boot."`
}

// ParseIsolation reads the content of a file such as [IsolationFile].
func ParseIsolation(file string, text []byte) (*Isolation, error) {
	var i Isolation
	if err := json.Unmarshal(text, &i); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return &i, nil
}

// maxNamed is how many guests a sentence names.
const maxNamed = 10

// Guests names the guests that were stopped, for a sentence.
func (i *Isolation) Guests() string {
	var names []string
	for _, sid := range i.Stopped[:min(len(i.Stopped), maxNamed)] {
		names = append(names, string(sid))
	}
	switch more := len(i.Stopped) - len(names); {
	case names == nil:
		return "nothing"
	case more > 0:
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
