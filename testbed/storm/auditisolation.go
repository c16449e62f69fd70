package storm

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
)

// Stops counts how often isolated nodes stopped their guests instead of being reset.
type Stops struct {
	Begun, Unproven int
	Barred          map[string]int // watchdog expiries for which no stop had begun, by reason
}

func (s *Stops) add(o Stops) {
	s.Begun, s.Unproven = s.Begun+o.Begun, s.Unproven+o.Unproven
	for why, n := range o.Barred {
		if s.Barred == nil {
			s.Barred = map[string]int{}
		}
		s.Barred[why] += n
	}
}

// String returns the counts in one line.
func (s Stops) String() string {
	text := fmt.Sprintf("%d stops in place of a reset; resets: %d after a stop without proof", s.Begun, s.Unproven)
	for _, why := range slices.Sorted(maps.Keys(s.Barred)) {
		text += fmt.Sprintf(", %d %s", s.Barred[why], why)
	}
	return text
}

// stopAudit checks the invariants of `on-isolation: stop`.
type stopAudit struct {
	*audit
	count Stops
}

// stop tracks whether a node is able to stop its guests on isolation.
type stop struct {
	unproven bool          // a stop could not be confirmed since the last watchdog update
	barred   time.Duration // the last time at which a stop could not have begun or been confirmed
	bar      string        // why
	informed *daemon       // an LRM that has had the time to read the setting
	sound    int           // for how many consecutive seconds the LRM could read the setting
}

// stopBegins is called when an LRM begins to stop its guests. A stop needs the same justification
// as a reset. The exception is a node that lost quorum because other nodes left: it may give up
// waiting for them earlier, by the time that the stop needs.
func (a *stopAudit) stopBegins(n *node) {
	a.count.Begun++
	now, h := a.c.loop.Now(), a.of(n).health
	waited := now-h.hang.begin+ha.DefaultStopTime*time.Second >= a.c.history.explained()
	if left := !n.emu.Member() && now-h.restarted > settleTime; !left || !waited {
		a.spares(n, "stopping its guests")
	}
	a.of(n).stop.unproven = true
}

// recoveredFrom is called when a master has taken a guest from a node.
func (a *stopAudit) recoveredFrom(n *node, sid ha.SID, master *process) {
	if n.disks.late[sid] {
		a.blame(master.node.stacks[nameCRM], NoLateWrite, "%s is taken from %s, where its writes are under way", sid, n.name)
	}
}

// lookForBars is called every second. It records the documented conditions that prevent a node from
// stopping its guests.
func (a *stopAudit) lookForBars(n *node) {
	s, now := &a.of(n).stop, a.c.loop.Now()
	if !a.c.fencing.Isolation.Stop || n.lrm == nil {
		s.sound = 0
		return
	}
	s.sound++
	if n.lrm.Frozen() || n.emu.State() != cfsemu.StateRunning || n.stalledUntil > now || n.emu.Blocked() {
		s.sound = 0
	} else if s.sound > 15 {
		s.informed = n.lrm
	}
	if why := a.bar(n); why != "" {
		s.barred, s.bar = now, why
	}
}

// bar returns why a node cannot stop its guests now, or "".
func (a *stopAudit) bar(n *node) string {
	answers := n.stalledUntil <= a.c.loop.Now() && n.emu.State() == cfsemu.StateRunning && n.emu.Quorate()
	switch {
	case n.lrm.Frozen():
		return "as the LRM stood still"
	case a.of(n).stop.informed != n.lrm:
		return "as the LRM had not read the setting"
	case n.alone != nil && n.alone.ResetAt != 0 && n.clocks.up() >= time.Duration(n.alone.Uptime+a.c.fencing.Isolation.ResetAfter)*time.Second:
		return "by isolation-reset-minutes"
	case answers && n.mux.timeoutOf(n.lrm.process) < ha.LeastClientTimeout(a.c.fencing.Corosync.Hang(0))+ha.DefaultStopTime:
		return "of a member with a short timeout"
	case n.lrm.read == nil:
		return ""
	case a.sparesUnmanagedBesidePerl(n):
		return "for a guest outside HA beside the Perl stack"
	}
	for _, sid := range slices.Sorted(maps.Keys(n.lrm.read.ServiceStatus)) {
		if entry := n.lrm.read.ServiceStatus[sid]; entry.ArrivesAt(n.name) {
			return "for a migration"
		} else if entry.Node == n.name && n.disks.killed[sid] {
			return "for a guest that had crashed"
		}
	}
	return ""
}

// expired is called when the multiplexer of a node gives up on a daemon that is silent.
func (a *stopAudit) expired(n *node, p *process) {
	switch s := &a.of(n).stop; {
	case !a.c.fencing.Isolation.Stop || p.name != nameLRM || n.stacks[nameLRM] != Native:
	case s.unproven:
		a.count.Unproven++
	case a.c.loop.Now()-s.barred <= (ha.DefaultStopTime+2)*time.Second:
		a.count.add(Stops{Barred: map[string]int{s.bar: 1}})
	default:
		a.violated(NotReset, "the watchdog of %s runs out, and no stop has begun", n.name)
	}
}

// sparesUnmanagedBesidePerl reports whether a stop would leave a guest running that a Perl master may
// recover later. A node that is cut off cannot know that the last Perl daemon has gone.
func (a *stopAudit) sparesUnmanagedBesidePerl(n *node) bool {
	return slices.Contains(a.c.history.CRM, Perl) && slices.ContainsFunc(a.c.history.Guests, func(g Guest) bool {
		return n.hasProcess(g.SID) && n.lrm.read.ServiceStatus[g.SID] == nil
	})
}
