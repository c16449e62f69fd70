package invariants

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// Losses counts how often a node with services was away for long.
type Losses struct {
	Nodes   int
	Waiting int // the lost nodes that the administrator was asked to confirm as off
	// Causes breaks Waiting down by the first cause. The key is the reason why a service was
	// unprotected, or "quorum" if a lock could not confirm the fencing or the node may have had
	// newer files.
	Causes map[string]int
}

// Add adds the counts of another run.
func (l *Losses) Add(o Losses) {
	l.Nodes, l.Waiting = l.Nodes+o.Nodes, l.Waiting+o.Waiting
	for cause, n := range o.Causes {
		if l.Causes == nil {
			l.Causes = map[string]int{}
		}
		l.Causes[cause] += n
	}
}

// String returns the counts in one line.
func (l Losses) String() string {
	text := fmt.Sprintf("%d of %d lost nodes with services waited for the administrator", l.Waiting, l.Nodes)
	for _, cause := range slices.Sorted(maps.Keys(l.Causes)) {
		text += fmt.Sprintf("; %s %d", cause, l.Causes[cause])
	}
	return text
}

// longAbsence is after how long an absent node counts as lost.
const longAbsence = 2 * time.Minute

// loss is the current absence of a node.
type loss struct {
	since    time.Duration // when it was last a member
	services bool          // it had services at that time
	cause    string        // why the administrator was asked
	asked    bool          // a daemon has asked the administrator to confirm that it is off
	asker    *cluster.Node
}

// lookForLoss is called every second.
func (a *Audit) lookForLoss(n *cluster.Node) {
	if !n.Emu.Member() {
		return
	}
	if asker := a.of(n).loss.asker; asker != nil && asker.Power && (!asker.Emu.Member() || !a.c.Reaches(asker, n)) {
		return // it has quorum by itself or has yet to notice a cut, and the node that has asked still misses it
	}
	now := a.c.Loop.Now()
	if a.of(n).loss.services && now-a.of(n).loss.since > longAbsence {
		a.losses.Nodes++
		if a.of(n).loss.asked {
			a.losses.Add(Losses{Waiting: 1, Causes: map[string]int{a.of(n).loss.cause: 1}})
		}
	}
	a.of(n).loss = loss{since: now, services: a.hasServices(n)}
}

func (a *Audit) hasServices(n *cluster.Node) bool {
	return slices.ContainsFunc(a.c.Scenario.Guests, func(g scenario.Guest) bool { return a.serviceOn(g.SID, n) != nil })
}

// Notified records a notification that asks the administrator to confirm that a node is off.
func (a *Audit) Notified(from *cluster.Node, line string) {
	a.wiring.noteNotification(line)
	if !strings.Contains(line, ha.ConfirmCommand("")) {
		return
	}
	a.openCalls(from, line)
	for _, n := range a.c.Nodes {
		if a.of(n).loss.asked || !strings.Contains(line, "'"+ha.ConfirmCommand(n.Name)+"'") {
			continue
		}
		a.of(n).loss.asker = from
		a.of(n).loss.asked, a.of(n).loss.cause = true, "quorum"
		if a.c.Scenario.CorosyncSettings().TwoNode || strings.Contains(line, "newer files") {
			continue
		}
		for _, g := range a.c.Scenario.Guests {
			if why := a.acks.unprotected[g.SID]; why != "" && a.serviceOn(g.SID, n) != nil {
				a.of(n).loss.cause = why
			}
		}
	}
}
