package timeline

import (
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// About returns the lines about a service or a node, the lines that led to the service's moves, and
// the gaps that may hide further events. It returns nil if no line concerns the subject.
func About(lines []Line, subject string) []Line {
	keep := make([]bool, len(lines))
	for i := range lines {
		l := &lines[i]
		if string(l.SID) == subject && l.What == Moved {
			markCauses(lines, i, keep)
		}
		keep[i] = string(l.SID) == subject || l.Node == subject || l.From == subject
	}
	if !slices.Contains(keep, true) {
		return nil
	}
	return kept(lines, keep, 0)
}

// Why returns the last move of a service with what led to it, and the gaps since then in which it may have
// moved again. A move that is under way counts. It returns nothing if no move is recorded.
func Why(lines []Line, sid ha.SID) []Line {
	failed := false
	for i, l := range slices.Backward(lines) {
		switch {
		case l.SID != sid:
		case l.What == Moved || l.What == Moving && !failed:
			keep := make([]bool, len(lines))
			keep[i] = true
			markCauses(lines, i, keep)
			return kept(lines, keep, slices.Index(keep, true))
		case l.What == MoveFailed || l.What == Error:
			failed = true
		}
	}
	return nil
}

// kept returns the marked lines, together with the gaps that no other node covers and that had not
// ended before lines[first].
func kept(lines []Line, keep []bool, first int) (found []Line) {
	for i := range lines {
		l := &lines[i]
		if keep[i] || l.What == Gap && l.FilledBy == nil && (l.Until.IsZero() || !l.Until.Before(lines[first].Time)) {
			found = append(found, *l)
		}
	}
	return found
}

// markCauses marks the lines that led to the move in lines[i]. It searches back no further than the
// service's previous move.
func markCauses(lines []Line, i int, keep []bool) {
	move := &lines[i]
	for j := i - 1; j >= 0; j-- {
		l := &lines[j]
		if l.SID == move.SID && l.What == Moved {
			return
		}
		counts, first := leadsTo(l, move)
		keep[j] = keep[j] || counts
		if first {
			return
		}
	}
}

// leadsTo reports whether a line is a step towards a move, and whether it is the first of them.
func leadsTo(l, move *Line) (counts, first bool) {
	own := l.SID == move.SID
	left := l.SID == "" && l.Node == move.From
	if own && l.What == Moving && l.Node == move.Node && move.Cause != history.CauseRecovery {
		return true, !slices.Contains(traced, move.Cause)
	}
	switch move.Cause {
	case history.CauseRecovery:
		steps := []What{Lost, Fencing, Device, Confirmed, Takeover, Fenced}
		return left && slices.Contains(steps, l.What) || own && l.What == Waiting, left && l.What == Lost
	case history.CauseCommand:
		counts = own && l.What == Command
		return counts, counts
	case history.CauseFailedStart:
		return own && l.What == StartFailed, own && l.What == Started
	case history.CauseMaintenance:
		counts = left && l.What == Maintenance
		return counts, counts
	case history.CauseReturn, history.CauseFailback:
		counts = l.SID == "" && l.Node == move.Node && (l.What == Maintenance || l.What == Joined)
		return counts, counts
	case history.CauseUnknown, history.CauseBalance, history.CauseSpread, history.CauseStart, history.CauseRule, history.CauseFound, history.CauseFault:
	}
	return false, false
}

// traced are the causes that have lines of their own.
var traced = []history.Cause{history.CauseCommand, history.CauseFailedStart, history.CauseMaintenance, history.CauseReturn, history.CauseFailback}
