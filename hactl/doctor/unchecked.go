package doctor

import (
	"slices"
	"strings"

	"pveha/cfgparse/risks"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// The checks whose notes say that something could not be checked.
const (
	checkNotChecked = "not-checked"
	checkUnsure     = risks.StartUnknown
	checkForeign    = "unknown-word"
	checkMoveUnsure = "move-after-unknown"
)

// notKnown begins the text of a question that has got no answer. A colon ends the question.
const notKnown = "it is not known "

// unchecked describes what could not be checked, for the summary line, or returns "".
func unchecked(findings []Finding) string {
	var open, nodes []string
	var sids, moved []ha.SID
	lines := 0
	for _, f := range findings {
		switch f.Check {
		case checkNotChecked:
			what, _, _ := strings.Cut(strings.TrimPrefix(f.Text, notKnown), ": ")
			open = append(open, what)
		case checkUnsure:
			if f.Accepted != "" {
				continue
			}
			sids = append(sids, f.SIDs...)
			if len(f.SIDs) == 0 {
				nodes = append(nodes, f.Nodes...)
			}
		case checkMoveUnsure:
			moved = append(moved, f.SIDs...)
		case checkForeign:
			lines++
		}
	}
	slices.Sort(sids)
	if sids != nil {
		open = append(open, "whether "+snapshot.SomeOf(slices.Compact(sids))+" would start on another node")
	}
	if nodes != nil {
		open = append(open, "whether the loss of "+snapshot.SomeOf(distinct(nodes))+" would be survived")
	}
	if moved != nil {
		slices.Sort(moved)
		open = append(open, "whether 'move-after' can move "+snapshot.SomeOf(slices.Compact(moved)))
	}
	if lines > 0 {
		open = append(open, count(lines, "line")+platform.Text(" that {'ha-manager lint'} names"))
	}
	if open == nil {
		return ""
	}
	return "; not checked: " + strings.Join(open, "; ")
}
