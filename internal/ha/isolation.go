package ha

import (
	"encoding/json"
	"fmt"
	"strings"
)

// IsolationPolicy says what a node does whose watchdog is about to run out. The zero value lets it be reset.
type IsolationPolicy struct {
	Stop       bool  // it stops its guests, and stays up
	StopTime   Epoch // the seconds that it has for that
	ResetAfter Epoch // it is reset all the same if it is still without quorum after these seconds; 0: never
}

// DefaultStopTime is that of [IsolationPolicy].
const DefaultStopTime = 10

// Lead returns how many seconds before the end of a client timeout the guests are stopped. Most of a short
// timeout is left for the cluster to come back.
func (p IsolationPolicy) Lead(client Epoch) Epoch {
	if !p.Stop {
		return 0
	}
	return min(p.StopTime, client/3)
}

// Outage returns about how many seconds a node with these timeouts can be cut off without a stop of its guests, and
// after how many it stops them at the latest. A refresh that hangs uses up the grace period. Without one, the last
// update is up to a period before the cut. And it takes some seconds to join again.
func (p IsolationPolicy) Outage(t Timeouts) (survived, stopped Epoch) {
	const join = 5
	left := t.Client - p.Lead(t.Client)
	return max(left+min(t.Grace-t.Period(), 0)-join, 0), t.Grace + left
}

// IsolationFile has the [Isolation] of the local node. It ends with the boot.
const IsolationFile = "/run/pve-ha-lrm/isolation.json"

// Isolation is the record of a node that has stopped its guests in place of a reset, and is not back in the
// cluster. Times are by its wall clock.
type Isolation struct {
	Since   Epoch `json:"since" doc:"When it has stopped them, in seconds since 1970."`
	Stopped []SID `json:"stopped" doc:"The services that it has stopped."`
	ResetAt Epoch `json:"reset_at,omitempty" doc:"When it lets its watchdog run out if it is still without quorum; absent for never."`
	Uptime  Epoch `json:"uptime" doc:"The same moment as since, in seconds since its boot."`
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
