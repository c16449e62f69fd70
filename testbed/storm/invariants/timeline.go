package invariants

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/hactl/timeline"
	"pveha/internal/history"
	"pveha/testbed/storm/cluster"
)

// TimelineCounts counts the moves that appear in the recorded timeline of a cluster.
type TimelineCounts struct {
	// Causes counts the commands to move and the recoveries. Inferred causes count as InferredRight or InferredWrong.
	Causes map[history.Cause]int
	Moves  int // the number of moves that really happened
}

// String returns the counts in one line.
func (t TimelineCounts) String() string {
	var parts []string
	for _, cause := range slices.Sorted(maps.Keys(t.Causes)) {
		parts = append(parts, fmt.Sprint(t.Causes[cause], " ", cause))
	}
	return fmt.Sprintf("of %d moves the history shows: %s", t.Moves, strings.Join(parts, ", "))
}

// The keys of [Timeline.Causes] for lines that say "probably".
const (
	InferredRight history.Cause = "inferred correctly"
	InferredWrong history.Cause = "inferred wrongly"
)

// timelineCheck compares the lines of a timeline with what really happened:
//   - Every line about a move describes a real move, and each command has only one line.
//   - A cause stated as a fact is the true cause, and a pve-ha-go master decided on that move.
//   - A cause marked "probably" is either the true cause, or its condition also held when the move
//     was ordered.
//   - Every move that a pve-ha-go master decided on, and survived long enough to record, appears
//     with its cause stated as a fact.
type timelineCheck struct {
	*moveLog
	counts TimelineCounts

	begun    map[*trueMove]timeline.Line
	ended    map[*trueMove]int
	stated   map[route]int // recoveries
	inferred map[route]int // the same, with "probably"
}

// checkTimeline builds the timeline from the records of all nodes and compares it with what really
// happened.
func (a *Audit) checkTimeline() TimelineCounts {
	counts, problems := a.moves.check(timeline.Build(a.c.Records.Events))
	for _, problem := range problems {
		a.violated(TrueCauses, "%s", problem)
	}
	return counts
}

// JudgeTimeline returns what is wrong with the lines of a timeline.
func (a *Audit) JudgeTimeline(lines []timeline.Line) []string {
	_, problems := a.moves.check(lines)
	return problems
}

func (t *moveLog) check(lines []timeline.Line) (counts TimelineCounts, problems []string) {
	h := timelineCheck{
		moveLog:  t,
		counts:   TimelineCounts{Causes: map[history.Cause]int{}, Moves: len(t.moves)},
		begun:    map[*trueMove]timeline.Line{},
		ended:    map[*trueMove]int{},
		stated:   map[route]int{},
		inferred: map[route]int{},
	}
	for _, line := range lines {
		if fault := h.faultOf(line); fault != "" {
			problems = append(problems, fmt.Sprintf("%s shows at %.2f: %s (%s), but %s; the moves were %s",
				line.By, line.Time.Sub(cluster.Epoch).Seconds(), line.Text, line.Cause, fault, t.movesOf(line.SID)))
		}
	}
	for _, m := range t.moves {
		if fault := h.omissionOf(m); fault != "" {
			problems = append(problems, fmt.Sprintf("the move of %s (%s) %s; the moves were %s", m.sid, m, fault, t.movesOf(m.sid)))
		}
	}
	return h.counts, problems
}

// faultOf returns what is wrong with a line, or "".
func (h *timelineCheck) faultOf(line timeline.Line) string {
	r, target := route{line.SID, line.From, line.Node}, location{line.SID, line.Node}
	switch {
	case line.What == timeline.Moving:
		return h.faultOfCommand(line, r)
	case line.What != timeline.Moved:
		return ""
	case line.Cause == history.CauseRecovery:
		return h.faultOfRecovery(line, r)
	case h.places.arrivals[target] == 0 && h.places.reverted[target] == 0:
		return "the service has not come there"
	case line.Cause == history.CauseFound && h.found[target] == 0:
		return "no master has found it there"
	case line.Cause == history.CauseFound || line.Cause == history.CauseUnknown:
		return ""
	}
	m := h.commands[line.CommandUID]
	if m == nil || m.sid != r.sid || m.to != r.to {
		return "there was no such order"
	}
	h.ended[m]++
	if h.ended[m] > 1+h.undone(r)+h.shownEarly(target) {
		return "that move has ended already"
	}
	return faultOfCause(line, m)
}

// undone returns how often a stale status has put a service back at the start of a route. Each
// time, the service can arrive once more.
func (h *timelineCheck) undone(r route) int { return h.places.reverted[location{r.sid, r.from}] }

// shownEarly returns how often the stale status of a second master has put a service on its target before it
// arrived. Only a Perl master continues to write after another has taken over.
func (h *timelineCheck) shownEarly(target location) int {
	if !h.hadPerlMaster {
		return 0
	}
	return h.places.reverted[target]
}

func (h *timelineCheck) faultOfCommand(line timeline.Line, r route) string {
	m := h.commands[line.CommandUID]
	if m == nil || m.route != r {
		return "there was no such order"
	}
	if _, again := h.begun[m]; again {
		return "that order has a line already"
	}
	h.begun[m] = line
	h.count(line, m.hasCause(line.Cause))
	return faultOfCause(line, m)
}

func faultOfCause(line timeline.Line, m *trueMove) string {
	switch {
	case line.Cause == history.CauseUnknown:
		return ""
	case !line.Probably && !m.native:
		return "no pve-ha-go master has recorded that"
	case !line.Probably && !m.hasCause(line.Cause):
		return "that was not the cause"
	case !slices.Contains(m.possible, line.Cause):
		return "that could not have been the cause"
	}
	return ""
}

// faultOfRecovery allows one line for each recovery. If a master fences a node and then finds that
// the guest has already left, the files look the same, so the timeline may show a probable recovery
// for that case too.
func (h *timelineCheck) faultOfRecovery(line timeline.Line, r route) string {
	if line.Probably {
		h.inferred[r]++
	} else {
		h.stated[r]++
	}
	were, lines := h.recoveries[r], h.stated[r]+h.inferred[r]
	h.count(line, lines <= were)
	if lines > were+h.foundAfterLoss[r] {
		return "there were not so many recoveries"
	}
	if h.stated[r] > h.nativeRecoveries[r] {
		return "no pve-ha-go master has recorded that"
	}
	return ""
}

func (h *timelineCheck) count(line timeline.Line, right bool) {
	switch {
	case !line.Probably:
		h.counts.Causes[line.Cause]++
	case right:
		h.counts.Causes[InferredRight]++
	default:
		h.counts.Causes[InferredWrong]++
	}
}

// omissionOf returns what the history lacks of a move that a pve-ha-go master has recorded, or "". It is called once
// for each move, after all lines.
func (h *timelineCheck) omissionOf(m *trueMove) string {
	if !m.isRecorded() {
		return ""
	}
	if m.cause == history.CauseRecovery {
		h.stated[m.route]--
		if h.stated[m.route] < 0 {
			return "is not shown as a fact"
		}
		return ""
	}
	line, shown := h.begun[m]
	switch {
	case !shown:
		return "is not shown"
	case m.hasRecordedCause() && (line.Probably || !m.hasCause(line.Cause)):
		return "is shown without its recorded cause: " + line.Text
	}
	return ""
}
