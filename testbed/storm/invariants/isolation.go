package invariants

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// Stops counts how often isolated nodes stopped their guests instead of being reset.
type Stops struct {
	Begun, Unconfirmed int
	Prevented          map[string]int // watchdog expiries for which no stop had begun, by reason
}

// Add adds the counts of another run.
func (s *Stops) Add(o Stops) {
	s.Begun, s.Unconfirmed = s.Begun+o.Begun, s.Unconfirmed+o.Unconfirmed
	for why, n := range o.Prevented {
		if s.Prevented == nil {
			s.Prevented = map[string]int{}
		}
		s.Prevented[why] += n
	}
}

// String returns the counts in one line.
func (s Stops) String() string {
	text := fmt.Sprintf("%d stops in place of a reset; resets: %d after an unconfirmed stop", s.Begun, s.Unconfirmed)
	for _, why := range slices.Sorted(maps.Keys(s.Prevented)) {
		text += fmt.Sprintf(", %d %s", s.Prevented[why], why)
	}
	return text
}

// stopAudit checks the invariants of `on-isolation: stop`.
type stopAudit struct {
	*Audit
	count Stops
}

// stop tracks whether a node is able to stop its guests on isolation.
type stop struct {
	unconfirmed bool            // a stop could not be confirmed since the last watchdog update
	preventedAt time.Duration   // the last time at which a stop could not have begun or been confirmed
	obstacle    string          // why
	informed    *cluster.Daemon // an LRM that has had the time to read the setting
	sound       int             // for how many consecutive seconds the LRM could read the setting
}

// stopBegins is called when an LRM begins to stop its guests. A stop needs the same justification as a reset.
func (a *stopAudit) stopBegins(n *cluster.Node) {
	a.count.Begun++
	a.checkSurvives(n, "stopping its guests")
	a.of(n).stop.unconfirmed = true
}

// recoveredFrom is called when a master has taken a guest from a node.
func (a *stopAudit) recoveredFrom(n *cluster.Node, sid ha.SID, master *cluster.Process) {
	if n.Disks.Late[sid] {
		a.blame(master.Host.Stacks[cluster.NameCRM], NoLateWrite, "%s is taken from %s, where its writes are under way", sid, n.Name)
	}
}

// lookForObstacles is called every second. It records the documented conditions that prevent a node from
// stopping its guests.
func (a *stopAudit) lookForObstacles(n *cluster.Node) {
	s, now := &a.of(n).stop, a.c.Loop.Now()
	if !a.c.Fencing.Isolation.Stop || n.LRM == nil {
		s.sound = 0
		return
	}
	s.sound++
	if n.LRM.Frozen() || n.Emu.State() != cfsemu.StateRunning || n.StallEnd() > now || n.Emu.Blocked() {
		s.sound = 0
	} else if s.sound > 15 {
		s.informed = n.LRM
	}
	if why := a.obstacle(n); why != "" {
		s.preventedAt, s.obstacle = now, why
	}
}

// obstacle returns why a node cannot stop its guests now, or "".
func (a *stopAudit) obstacle(n *cluster.Node) string {
	switch {
	case n.LRM.Frozen():
		return "as the LRM stood still"
	case n.Mux.HasInheritedDeadline(n.LRM.Process):
		return "as the LRM had died"
	case a.of(n).stop.informed != n.LRM:
		return "as the LRM had not read the setting"
	case n.IsolationRecord != nil && n.IsolationRecord.ResetAt != 0 && n.Clocks.Up() >= time.Duration(n.IsolationRecord.Uptime.Add(a.c.Fencing.Isolation.ResetAfter))*time.Second:
		return "by isolation-reset-minutes"
	case !a.timeoutsInForce(n).Outlasts(a.c.Fencing.Corosync.Hang(0) + ha.MinStopTime*time.Second):
		return "with a short timeout"
	case n.LRM.LastStatus == nil:
		return ""
	case a.sparesUnmanagedBesidePerl(n):
		return "for a guest outside HA beside the Perl stack"
	}
	for _, sid := range slices.Sorted(maps.Keys(n.LRM.LastStatus.ServiceStatus)) {
		if entry := n.LRM.LastStatus.ServiceStatus[sid]; entry.ArrivesAt(n.Name) {
			return "for a migration"
		} else if entry.Node == n.Name && n.Disks.Killed[sid] {
			return "for a guest that had crashed"
		}
	}
	return ""
}

// timeoutsInForce returns the timeouts that the LRM of a node can count on.
func (a *stopAudit) timeoutsInForce(n *cluster.Node) ha.Timeouts {
	timeouts := n.Mux.TimeoutsOf(n.LRM.Process)
	if a.of(n).mayLackGrace() {
		timeouts.Grace = 0
	}
	return timeouts
}

// expired is called when the multiplexer of a node gives up on a daemon that is silent.
func (a *stopAudit) expired(n *cluster.Node, p *cluster.Process) {
	switch s := &a.of(n).stop; {
	case !a.c.Fencing.Isolation.Stop || p.Name != cluster.NameLRM || n.Stacks[cluster.NameLRM] != scenario.Native:
	case s.unconfirmed:
		a.count.Unconfirmed++
	case a.c.Loop.Now()-s.preventedAt <= (ha.DefaultStopTime+2)*time.Second:
		a.count.Add(Stops{Prevented: map[string]int{s.obstacle: 1}})
	default:
		a.violated(NotReset, "the watchdog of %s runs out, and no stop has begun", n.Name)
	}
}

// sparesUnmanagedBesidePerl reports whether a stop would leave a guest running that a Perl master may
// recover later. A node that is cut off cannot know that the last Perl daemon has gone.
func (a *stopAudit) sparesUnmanagedBesidePerl(n *cluster.Node) bool {
	return slices.Contains(a.c.Scenario.CRM, scenario.Perl) && slices.ContainsFunc(a.c.Scenario.Guests, func(g scenario.Guest) bool {
		return n.HasProcess(g.SID) && n.LRM.LastStatus.ServiceStatus[g.SID] == nil
	})
}
