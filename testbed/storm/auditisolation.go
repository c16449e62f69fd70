package storm

import (
	"fmt"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
)

// The invariants of `on-isolation: stop`.
const (
	NoLateWrite = "I20 no guest writes from a node after it was recovered from there"
	NotReset    = "I21 a node that can stop its guests in time is not reset by the watchdog of its LRM"
)

// Stops counts the stops in place of a reset.
type Stops struct {
	Begun, Unproven int
	Barred          int // the watchdog ran out, and no stop had begun, for a reason that the manual names
}

func (s *Stops) add(o Stops) {
	s.Begun, s.Unproven, s.Barred = s.Begun+o.Begun, s.Unproven+o.Unproven, s.Barred+o.Barred
}

// String returns the counts in one line.
func (s Stops) String() string {
	return fmt.Sprintf("%d stops in place of a reset; resets: %d after a stop without proof, %d without a stop", s.Begun, s.Unproven, s.Barred)
}

// stopAudit checks the stops in place of a reset.
type stopAudit struct {
	*audit
	count Stops
}

// stop is what the audit knows of the next one of a node.
type stop struct {
	unproven bool          // one has given no proof since the last update of the watchdog
	barred   time.Duration // when none could begin, or lead to a proof
	informed *daemon       // an LRM that has had the time to read the setting
	sound    int           // for how many seconds it could
}

// stopBegins is called when an LRM begins to stop its guests. That must be as rare as a reset, but for a node
// that others have left without quorum: the time for the stop is taken from the time for which it waits for them.
func (a *stopAudit) stopBegins(n *node) {
	a.count.Begun++
	now, h := a.c.loop.Now(), n.vitals.health
	waited := now-h.hang.begin+ha.DefaultStopTime*time.Second >= a.c.history.explained()
	if left := !n.emu.Member() && now-h.restarted > settleTime; !left || !waited {
		a.spares(n, "stopping its guests")
	}
}

// recoveredFrom is called when a master has taken a guest from a node.
func (a *stopAudit) recoveredFrom(n *node, sid ha.SID) {
	if n.disks.late[sid] {
		a.violated(NoLateWrite, "%s is taken from %s, where its writes are under way", sid, n.name)
	}
}

// lookForBars is called every second. It notes what the manual names as preventing a stop.
func (a *stopAudit) lookForBars(n *node) {
	s, now := &n.vitals.stop, a.c.loop.Now()
	if !a.c.fencing.Isolation.Stop || n.lrm == nil {
		s.sound = 0
		return
	}
	if s.sound++; n.lrm.Frozen() || n.emu.State() != cfsemu.StateRunning || n.stalledUntil > now || n.emu.Blocked() {
		s.sound = 0
	} else if s.sound > 15 {
		s.informed = n.lrm
	}
	barred := s.informed != n.lrm || n.lrm.Frozen()
	barred = barred || n.alone != nil && n.alone.ResetAt != 0 && n.clocks.up() >= time.Duration(n.alone.Uptime+a.c.fencing.Isolation.ResetAfter)*time.Second
	// A member waits for as long as others can make it hang.
	answers := n.stalledUntil <= now && n.emu.State() == cfsemu.StateRunning && n.emu.Quorate()
	barred = barred || answers && n.mux.timeoutOf(n.lrm.process) < ha.LeastClientTimeout(a.c.fencing.Corosync.Hang(0))+ha.DefaultStopTime
	if n.lrm.read != nil {
		for sid, entry := range n.lrm.read.ServiceStatus {
			barred = barred || entry.ArrivesAt(n.name) || entry.Node == n.name && n.disks.killed[sid]
		}
	}
	if barred {
		s.barred = now
	}
}

// expired is called when the multiplexer of a node gives up on a daemon that is silent.
func (a *stopAudit) expired(n *node, p *process) {
	switch s := &n.vitals.stop; {
	case !a.c.fencing.Isolation.Stop || p.name != nameLRM || n.stacks[nameLRM] != Native:
	case s.unproven:
		a.count.Unproven++
	case a.c.loop.Now()-s.barred <= (ha.DefaultStopTime+2)*time.Second:
		a.count.Barred++
	default:
		a.violated(NotReset, "the watchdog of %s runs out, and no stop has begun", n.name)
	}
}
