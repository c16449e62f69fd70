package ha

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
)

// LRMStatus is the content of nodes/NODE/lrm_status, written by the LRM of
// that node.
type LRMStatus struct {
	State     LRMState
	Mode      LRMMode
	Timestamp Epoch             // time of writing
	Results   map[string]Result // by the UID of the order
	// Release is the release of pve-ha-manager that the LRM is equal to. It is "" in
	// a status of the Perl stack, and of our releases before 0.17 unless the packages of
	// the node are older. See [LRMStatus.Daemons].
	Release string
	// Version is the release of pve-ha-go. It is "" for an LRM of the Perl stack or of a release before 0.20.
	Version string
	// Promise and Watchdog are read with [LRMStatus.PublishedTimeouts].
	Promise  Seconds
	Watchdog Timeouts
	// HardwareFencing means that the cluster is set to use fence devices, and that this
	// node would use them as master. The Perl stack ignores these three keys.
	HardwareFencing bool
	// Guards has the UIDs of orders that the LRM has read with its watchdog open, or whose guest
	// it has found stopped. Orders of guarded services are left out. It is nil for an LRM of the
	// Perl stack or of a release before 0.17, and never for a later one.
	Guards []string
	// Bridges are those to which a guest can be connected on the node. It is nil if that is not
	// known, as for an LRM of the Perl stack or of a release before 0.17.
	Bridges []string
	// Conditions is empty for an LRM of the Perl stack or of a release before 0.19.
	Conditions Conditions
	// Fitness is zero unless [LRMStatus.ReportsFitness].
	Fitness Fitness
	// Hindered has the services whose last start has failed for a known cause outside the guest, sorted. Such a start has no result.
	// A guest that could not leave the node is left out.
	Hindered []SID
	// Yielded has the UID of each reassignment that the LRM has read, and of whose guest nothing is left on the node.
	Yielded map[SID]string
	// Boot differs for each boot of the node. It is "" for an LRM of the Perl stack or of a release before 0.17.
	Boot string
	// Order and Health have guests of the node with such a policy. The Perl stack ignores both keys.
	Order  map[SID]Turn
	Health map[SID]GuestHealth
	// Guests has the managed guests that are on the node, wherever their configuration is, and other guests that may be
	// misplaced. It is nil, and Answer is zero, for an LRM of the Perl stack or of a release before 0.18.
	Guests map[SID]Presence
	Answer Answer
	// Migrations has the moves of which something may be left, and Waits the services that are delayed.
	Migrations map[SID]Migration
	Waits      map[SID]Wait
	// LockedStops has the services whose stop has not begun because the guest is locked, sorted. The master may still
	// withdraw such a stop. It is nil for an LRM of the Perl stack or of a release before 0.22.
	LockedStops []SID
	// CleanStop is read with [LRMStatus.StopsCleanly].
	CleanStop bool
	// GoingDown means that the node shuts down, and waits for its services to leave. The mode is then the same as in a
	// requested maintenance. It is false for an LRM of the Perl stack or of a release before 0.22.
	GoingDown bool
	// NodeWait is set while the node waits for current files, which delays services of other nodes too.
	NodeWait Wait
	// WatchdogClosed is set by an LRM that lists its guests while it has no watchdog open.
	WatchdogClosed bool
	// Farewell means that the node goes down, and that its LRM has stopped all guests and starts none.
	Farewell Farewell
	// UnplannedBoot is the last one, for a week.
	UnplannedBoot UnplannedBoot

	Extra map[string]json.RawMessage // keys this version does not know
}

// HasEnded reports whether the LRM has announced that it exits. It starts no guest after that.
func (l *LRMStatus) HasEnded() bool {
	isExiting := l.Mode == ModeRestart || l.Mode == ModeShutdown
	return isExiting || l.Farewell != "" || l.Answer.Exited
}

// Farewell is how a node goes down.
type Farewell string

// The ways.
const (
	FarewellOff    Farewell = "poweroff"
	FarewellReboot Farewell = "reboot"
)

// unnamedRelease is the release that our daemons were equal to while they did not always say so.
const unnamedRelease = "5.2.5"

// Daemons returns the release of pve-ha-manager that the daemons of the node are equal to. It is
// "" if nothing in the status shows that they are ours.
func (l *LRMStatus) Daemons() string {
	if l.Release == "" && (l.Guards != nil || l.Promise != 0 || l.HardwareFencing) {
		return unnamedRelease
	}
	return l.Release
}

// InOurForm reports whether the text of an LRM status is as this stack writes it. The Perl stack
// writes the keys in a random order.
func InOurForm(text []byte) bool {
	l, err := ParseLRMStatus("", text)
	return err == nil && bytes.Equal(l.Encode(), text)
}

// Result is the outcome of one order of the CRM.
type Result struct {
	SID      SID
	State    ServiceState // the order
	ExitCode ExitCode

	Extra map[string]json.RawMessage
}

// Clone returns a copy that shares nothing with l, except the parts of Fitness, which are never modified.
func (l *LRMStatus) Clone() *LRMStatus {
	c := *l
	c.Guards, c.Bridges = slices.Clone(l.Guards), slices.Clone(l.Bridges)
	c.LockedStops = slices.Clone(l.LockedStops)
	c.Hindered, c.Yielded = slices.Clone(l.Hindered), maps.Clone(l.Yielded)
	c.Conditions = l.Conditions.Clone()
	c.Migrations, c.Waits = maps.Clone(l.Migrations), maps.Clone(l.Waits)
	c.Order, c.Health = maps.Clone(l.Order), maps.Clone(l.Health)
	c.Answer.Contacts = maps.Clone(l.Answer.Contacts)
	c.Answer.Watched = maps.Clone(l.Answer.Watched)
	c.Answer.Absent = maps.Clone(l.Answer.Absent)
	for node, a := range c.Answer.Absent {
		a.Witnesses = slices.Clone(a.Witnesses)
		c.Answer.Absent[node] = a
	}
	c.Guests, c.Answer.Awaits = maps.Clone(l.Guests), slices.Clone(l.Answer.Awaits)
	c.Answer.Left, c.Answer.Lost = slices.Clone(l.Answer.Left), slices.Clone(l.Answer.Lost)
	c.Answer.Down = slices.Clone(l.Answer.Down)
	c.Answer.Released = slices.Clone(l.Answer.Released)
	for sid, h := range c.Health {
		h.Restarts = slices.Clone(h.Restarts)
		c.Health[sid] = h
	}
	c.Results = maps.Clone(l.Results)
	for uid, r := range c.Results {
		r.Extra = maps.Clone(r.Extra)
		c.Results[uid] = r
	}
	c.Extra = maps.Clone(l.Extra)
	return &c
}
