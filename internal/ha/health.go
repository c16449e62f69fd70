package ha

import (
	"fmt"
	"time"

	"pveha/internal/inert"
)

// Verdict is the result of checking a guest that has a health policy.
type Verdict string

// The verdicts. Only [VerdictDead] leads to a restart.
const (
	VerdictWell        Verdict = "well"     // its agent answers, or its command succeeds
	VerdictUnconfirmed Verdict = "unproven" // it runs but has never answered, so silence is not a failure
	VerdictHeld        Verdict = "held"     // it is paused, locked, frozen or replicated
	VerdictSilent      Verdict = "silent"   // it had answered, and does not now
	VerdictUnsure      Verdict = "unsure"   // it seems dead, but may be frozen
	VerdictIOError     Verdict = "io-error" // QEMU has paused it for an error of its storage
	VerdictDead        Verdict = "dead"
	VerdictLimit       Verdict = "limit"   // it is dead, and was restarted as often as its policy allows
	VerdictUnknown     Verdict = "unknown" // it cannot be examined
)

// GuestHealth is what an LRM publishes about a guest with a health policy. It changes only when the
// guest's condition changes. Times are wall-clock times. The fields are sorted by their JSON keys.
type GuestHealth struct {
	// Failover is when this node gave the service up because its check kept failing, if that was in the last hour.
	Failover Epoch `json:"failover,omitempty"`
	// Passed is a digest of the check, if it has ever succeeded on this node. Like Failover, it is kept when the
	// service leaves the node.
	Passed string `json:"passed,omitempty"`
	Reason string `json:"reason,omitempty"` // for the verdict, as a clause
	// Restarts holds the times at which this node restarted the guest in the last hour. They are
	// kept when the guest leaves the node.
	Restarts []Epoch `json:"restarts,omitempty"`
	Since    Epoch   `json:"since,omitempty"`   // when the verdict was reached
	Until    Epoch   `json:"until,omitempty"`   // with VerdictLimit: when a restart is allowed again
	Verdict  Verdict `json:"verdict,omitempty"` // "": the node does not check the guest now
}

// RestartWindow is the time within which restarts of a dead guest are counted, in seconds.
const RestartWindow = 3600

// RecentRestarts returns the restarts within [RestartWindow] of now. It includes times in the
// future, because the clock of the node that recorded them may be ahead.
func (h GuestHealth) RecentRestarts(now Epoch) (recent []Epoch) {
	for _, at := range h.Restarts {
		if at > now-RestartWindow && at < now+RestartWindow {
			recent = append(recent, at)
		}
	}
	return recent
}

// FailedOver reports whether Failover is within [RestartWindow] of now.
func (h GuestHealth) FailedOver(now Epoch) bool {
	return h.Failover != 0 && max(now.Sub(h.Failover), h.Failover.Sub(now)) < RestartWindow
}

// Describe returns a one-line description of the guest's health, without a full stop.
func (h GuestHealth) Describe(now Epoch) string {
	span := func(seconds Seconds) time.Duration { return time.Duration(max(seconds, 0)) * time.Second }
	var text string
	switch h.Verdict {
	case "":
		text = "not checked now"
	case VerdictWell:
		text = "well"
	case VerdictUnconfirmed:
		text = "running"
	case VerdictHeld:
		text = "left alone"
	case VerdictSilent:
		text = fmt.Sprintf("suspect for %v", span(now.Sub(h.Since)))
	case VerdictUnsure:
		text = "not restarted, as it may be frozen"
	case VerdictIOError:
		text = fmt.Sprintf("paused for %v, and not restarted", span(now.Sub(h.Since)))
	case VerdictDead:
		text = "dead, and to be restarted"
	case VerdictLimit:
		text = fmt.Sprintf("dead, and at its limit of restarts for another %v", span(h.Until.Sub(now)))
	case VerdictUnknown:
		text = "unknown"
	default:
		text = fmt.Sprintf("unknown to this release (%.40s)", h.Verdict)
	}
	if h.Reason != "" {
		text += fmt.Sprintf(": %.200s", h.Reason)
	}
	switch n := len(h.RecentRestarts(now)); {
	case n == 1:
		text += "; restarted once on this node in the last hour"
	case n > 1:
		text += fmt.Sprintf("; restarted %d times on this node in the last hour", n)
	}
	return inert.Line(text)
}

// DropAdvice removes optional information until the status fits into size bytes: first the waits,
// then the conditions, then the start order, then the health verdicts, and finally the restart times.
// Call it before [LRMStatus.Shrink]. The migration records are not optional, because they say which QEMU
// must not be resumed.
func (l *LRMStatus) DropAdvice(size int) {
	const largest = 512 // a generous upper bound for one entry, in bytes
	fits := func() bool {
		advice := len(l.Order) + len(l.Health) + len(l.Waits)
		advice += len(l.Conditions.Disks) + len(l.Conditions.Files) + len(l.Conditions.Links) + len(l.Conditions.Storages)
		for _, replicas := range l.Conditions.Replicas {
			advice += len(replicas)
		}
		return advice == 0 || largest*(4+len(l.Results)+len(l.Guards)+len(l.Guests)+len(l.Migrations)+advice) <= size ||
			len(l.Encode())+len(`"timestamp":12345678901,`) <= size
	}
	if fits() {
		return
	}
	l.Waits = nil // first, as only the administrator reads them
	if fits() {
		return
	}
	l.Conditions = Conditions{}
	if fits() {
		return
	}
	l.Order = nil
	if fits() {
		return
	}
	restarts := map[SID]GuestHealth{}
	for sid, h := range l.Health {
		if len(h.Restarts) > 0 || h.Failover != 0 {
			restarts[sid] = GuestHealth{Failover: h.Failover, Restarts: h.Restarts}
		}
	}
	l.Health = restarts
	if !fits() {
		l.Health = nil
	}
}
