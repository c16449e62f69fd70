package storm

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/story"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/pmxcfsio"
)

// truth is why services have moved. The storm knows that without the recorded events: from who has renamed
// a configuration, from the commands that a master has logged, from the starts that have failed, and from
// the rules, which no history changes.
type truth struct {
	moves     []trueMove
	places    places
	status    *ha.ManagerStatus // the last one written, also by a node that cannot send
	asked     map[ha.SID]string // the target of a command that a master has accepted
	suspended map[ha.SID]string // the same, for a command that a disarm drops at the end of this round
	ordered   map[ha.SID]string // the same, once the service has begun to move for it
	changed   map[ha.SID]bool   // the state of a service, since the last status
	placed    map[ha.SID]string // by the last status that was written
	orders    map[string]bool   // UIDs of moves
	renames   map[trueMove]int  // by anyone, without the cause
}

func newTruth() truth {
	return truth{
		places: newPlaces(),
		asked:  map[ha.SID]string{}, suspended: map[ha.SID]string{}, changed: map[ha.SID]bool{}, placed: map[ha.SID]string{},
		ordered: map[ha.SID]string{}, orders: map[string]bool{}, renames: map[trueMove]int{},
	}
}

// trueMove is an order to move a service, or its recovery.
type trueMove struct {
	sid      ha.SID
	from, to string
	cause    history.Cause
	master   *daemon
	at       time.Duration
}

var (
	acceptedLine = regexp.MustCompile(`^got crm command: (?:migrate|relocate) (\S+) (\S+)$|^crm command '.*' - \w+ service '(\S+)' to node '(\S+)' \(service`)
	changedLine  = regexp.MustCompile(`^service '(\S+)': state changed from '\w+' to '\w+'(?:.*target = (\w+))?`)
)

// logged follows the commands through the journal of a master.
func (t *truth) logged(e ha.Entry) {
	switch {
	case e.Text == "got crm command: arm-ha": // in the round of the disarm, which has then dropped nothing
		maps.Copy(t.asked, t.suspended)
	case e.SID == "":
	case strings.HasPrefix(e.Text, "disarm: suspending") && t.asked[e.SID] != "":
		t.suspended[e.SID] = t.asked[e.SID]
		delete(t.asked, e.SID)
	case strings.HasPrefix(e.Text, "ignore service"), strings.HasPrefix(e.Text, "disarm: "), strings.HasPrefix(e.Text, "got crm command: stop"),
		strings.HasSuffix(e.Text, "(running)"): // only a move of the master's own has that
		delete(t.asked, e.SID)
	case strings.Contains(e.Text, "crm command"):
		if m := acceptedLine.FindStringSubmatch(e.Text); m != nil {
			t.asked[e.SID] = m[2] + m[4]
		}
	default:
		if m := changedLine.FindStringSubmatch(e.Text); m != nil {
			t.changed[e.SID] = true
			delete(t.ordered, e.SID)
			if m[2] != "" && m[2] == t.asked[e.SID] {
				t.ordered[e.SID] = m[2]
			}
			delete(t.asked, e.SID)
		}
	}
}

// tookOver is called when a CRM becomes master. It knows only the commands that wait in the status.
func (t *truth) tookOver(status *ha.ManagerStatus) {
	clear(t.asked)
	clear(t.changed)
	if status == nil {
		return
	}
	t.status = status // the last one written may have been lost
	for sid, s := range status.ServiceStatus {
		if len(s.Cmd) > 1 && s.Cmd[0] != "stop" {
			t.asked[sid] = s.Cmd[1]
		}
	}
}

// written notes the moves that a status orders.
func (t *truth) written(p *process, status *ha.ManagerStatus) {
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		entry, known := history.EntryOf(s), t.orders[s.UID]
		renewed := t.status != nil && !t.changed[sid] && sameMove(history.EntryOf(t.status.ServiceStatus[sid]), entry) // as at the end of a disarm
		if entry.Moving() {
			t.orders[s.UID] = true
		}
		if entry.Moving() && !known && s.Node != s.Target {
			t.renames[trueMove{sid: sid, to: s.Target}]++ // a rename may succeed although its call fails
			move := trueMove{sid, s.Node, s.Target, t.cause(p.node, sid, status), p.node.crm, p.node.c.loop.Now()}
			if p.node.emu.Muted() { // no other node gets the order: if the next master gives it too, that is one move
				move.master = nil
			}
			if renewed { // it has no decision of its own
				move.master = nil
			}
			t.moves = append(t.moves, move)
		}
		if last := t.placed[sid]; last != "" && last != s.Node { // even if the guest has not moved: a Perl master may go by old files
			t.renames[trueMove{sid: sid, to: s.Node}]++
		}
		t.placed[sid] = s.Node
	}
	t.places.derived(cmp.Or(t.status, status), status)
	t.places.copied(p.node.name, status)
	t.status = status
	clear(t.changed)
	clear(t.suspended)
}

func sameMove(a, b history.Entry) bool {
	return a.State == b.State && a.Node == b.Node && a.Target == b.Target
}

func (t *truth) cause(n *node, sid ha.SID, status *ha.ManagerStatus) history.Cause {
	s, was := status.ServiceStatus[sid], &ha.ServiceStatus{}
	if t.status != nil && t.status.ServiceStatus[sid] != nil {
		was = t.status.ServiceStatus[sid]
	}
	switch {
	case s.State == ha.RequestStartBalance:
		return history.CauseStart
	case t.ordered[sid] == s.Target:
		return history.CauseCommand
	case len(s.FailedNodes) > len(was.FailedNodes):
		return history.CauseFailedStart
	case status.NodeStatus[s.Node] == ha.NodeMaintenance,
		status.NodeStatus[s.Node] == ha.NodeFence && t.status != nil && t.status.NodeStatus[s.Node] == ha.NodeMaintenance: // until this round
		return history.CauseMaintenance
	case was.MaintenanceNode == s.Target:
		return history.CauseReturn
	}
	text, _ := n.emu.IPC().Config(pmxcfsio.RulesFile) // there may be none
	rules, _ := hacfg.ParseRules(pmxcfsio.RulesFile, text)
	for _, rule := range rules.ByID {
		_, allowed := rule.Nodes[s.Node]
		if rule.Type == hacfg.NodeAffinity && rule.Resources[sid] && (!rule.IsStrict() || allowed) {
			return history.CauseFailback
		}
	}
	return history.CauseRule
}

// renamed notes that the configuration of a guest has moved.
func (t *truth) renamed(p *process, sid ha.SID, from, to string) {
	t.renames[trueMove{sid: sid, to: to}]++
	if p.name == nameCRM && from != to {
		t.moves = append(t.moves, trueMove{sid, from, to, history.CauseRecovery, p.node.crm, p.node.c.loop.Now()})
	}
}

// Told counts the moves that the history of a cluster tells.
type Told struct {
	Causes map[history.Cause]int // of the moves that have begun, and of the recoveries
	Moves  int                   // that there were
}

// String returns the counts in one line.
func (t Told) String() string {
	var parts []string
	for _, cause := range slices.Sorted(maps.Keys(t.Causes)) {
		parts = append(parts, fmt.Sprint(t.Causes[cause], " ", cause))
	}
	return fmt.Sprintf("of %d moves the history tells: %s", t.Moves, strings.Join(parts, ", "))
}

// checkHistory compares what the records of all nodes tell with the truth. A cause may be unknown only if no
// master of ours could record it.
func (a *audit) checkHistory() Told {
	c, t := a.c, &a.truth
	were, recorded := map[trueMove]int{}, map[trueMove]int{}
	for _, m := range t.moves {
		move := trueMove{sid: m.sid, from: m.from, to: m.to, cause: m.cause}
		were[move]++
		if m.master != nil && m.master.wroteAfter(m.at) {
			recorded[move]++
		}
	}
	told := Told{Causes: map[history.Cause]int{}, Moves: len(t.moves)}
	begun, ended := map[trueMove]int{}, map[trueMove]int{}
	for _, line := range story.Tell(c.records.events) {
		move, counts := trueMove{sid: line.SID, from: line.From, to: line.Node, cause: line.Cause}, ended
		switch {
		case line.What != story.Moving && line.What != story.Moved:
			continue
		case line.What == story.Moving || line.Cause == history.CauseRecovery:
			told.Causes[line.Cause]++
			counts = begun
		}
		counts[move]++
		happened := counts[move] <= were[move]
		if line.Cause == history.CauseUnknown || line.Cause == history.CauseFound {
			happened = line.What == story.Moving || t.renames[trueMove{sid: line.SID, to: line.Node}] > 0 || t.places.reverted[location{line.SID, line.Node}] > 0
		}
		if !happened {
			a.violated(TrueHistory, "%s tells at %.2f: %s (%s); the moves were %s", line.By, line.Time.Sub(epoch).Seconds(), line.Text, line.Cause, t.movesOf(line.SID))
		}
	}
	for _, m := range t.moves {
		if move := (trueMove{sid: m.sid, from: m.from, to: m.to, cause: m.cause}); begun[move] < recorded[move] {
			a.violated(TrueHistory, "the move of %s from %s to %s (%s) is told %d times; the moves were %s", m.sid, m.from, m.to, m.cause, begun[move], t.movesOf(m.sid))
		}
	}
	return told
}

func (t *truth) movesOf(sid ha.SID) string {
	var moves []string
	for _, m := range t.moves {
		if m.sid == sid {
			moves = append(moves, fmt.Sprintf("%.2f %s>%s %s", m.at.Seconds(), m.from, m.to, m.cause))
		}
	}
	return strings.Join(moves, ", ")
}

// wroteAfter reports whether a master of ours has learnt that a status was written after a time, and has
// lived to record it.
func (d *daemon) wroteAfter(at time.Duration) bool {
	i, _ := slices.BinarySearch(d.wrote, at)
	return i < len(d.wrote) && (d.diedAt == 0 || d.diedAt-d.wrote[i] >= unsynced)
}
