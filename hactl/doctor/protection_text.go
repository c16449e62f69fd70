package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/platform"
)

// Headline returns the answer in one sentence.
func (p *Protection) Headline() string {
	return inert.Line(p.Title + ": " + p.Reason + acceptedMark(p.Accepted) + ".")
}

// Phrase returns the answer as a part of the line of "status --check".
func (p *Protection) Phrase() string {
	return strings.ToLower(p.Title) + ": " + p.Reason + acceptedMark(p.Accepted)
}

func acceptedMark(accepted bool) string {
	if accepted {
		return " (accepted)"
	}
	return ""
}

// Details returns the lines below the headline. Their number does not grow with the cluster.
func (p *Protection) Details() []string {
	lines := p.lossLines()
	list := func(label string, sids []ha.SID) {
		if len(sids) > 0 {
			lines = append(lines, label+": "+snapshot.SomeOf(sids))
		}
	}
	unrecoverable := map[bool][]ha.SID{}
	for _, g := range p.Unrecoverable {
		unrecoverable[g.Accepted] = append(unrecoverable[g.Accepted], g.SID)
	}
	var outside []ha.SID
	for _, g := range p.OutsideHA {
		outside = append(outside, g.SID)
	}
	list("Down now", p.Down)
	list("Not recoverable", unrecoverable[false])
	list("Not recoverable (accepted)", unrecoverable[true])
	if len(p.Away) > 0 {
		lines = append(lines, "Offline or in maintenance: "+snapshot.SomeOf(p.Away))
	}
	lines = append(lines, p.unexaminedLines()...)
	list("Outside HA", outside)
	if step := p.nextStep(); step != "" {
		lines = append(lines, step)
	}
	for i, line := range lines {
		lines[i] = inert.Line(line)
	}
	return lines
}

// maxUnexamined is how many gaps the first lines name.
const maxUnexamined = 3

// unexaminedLines begins with the gaps that make the answer unknown. It leaves out the one that is the headline.
func (p *Protection) unexaminedLines() (lines []string) {
	gaps := slices.DeleteFunc(slices.Clone(p.NotExamined), func(g Gap) bool { return g.Text == p.Reason })
	rank := func(g Gap) weight {
		if g.Accepted {
			return mentioned
		}
		return g.weight
	}
	slices.SortStableFunc(gaps, func(a, b Gap) int { return cmp.Compare(rank(b), rank(a)) })
	for i, gap := range gaps {
		if i == maxUnexamined && len(gaps) > i+1 {
			return append(lines, platform.Sprintf("Not examined: %d more, which {'ha-manager doctor --all'} lists", len(gaps)-i))
		}
		lines = append(lines, "Not examined"+acceptedMark(gap.Accepted)+": "+gap.Text)
	}
	return lines
}

func (p *Protection) nextStep() string {
	next := p.Next
	switch {
	case next != nil:
		place := next.File
		if next.Line > 0 {
			place = fmt.Sprintf("%s:%d", next.File, next.Line)
		}
		subject := cmp.Or(snapshot.SomeOf(next.SIDs), place, snapshot.SomeOf(next.Nodes))
		if subject != "" {
			subject = ", " + subject
		}
		return fmt.Sprintf("Next (%s%s): %s.", next.Check, subject, cmp.Or(next.Advice, next.Text))
	case (p.State == Protected || p.Accepted) && !p.hasProblems:
		return "Nothing to do."
	}
	return ""
}

// lossLines returns one sentence for all nodes whose loss has the same outcome, the worst first.
func (p *Protection) lossLines() (lines []string) {
	for _, result := range []Survival{NotSurvived, SurvivalUnknown, Survived} {
		nodes, seconds := map[string][]string{}, map[string][]int64{}
		for _, loss := range p.Losses {
			if loss.Result != result {
				continue
			}
			outcome := loss.outcome()
			nodes[outcome] = append(nodes[outcome], loss.Node)
			if result != NotSurvived && loss.Recovered > 0 {
				seconds[outcome] = append(seconds[outcome], loss.Seconds)
			}
		}
		for _, outcome := range sorted(nodes) {
			lines = append(lines, "If "+p.oneOf(nodes[outcome], "any node")+" fails, "+outcome+afterSeconds(seconds[outcome])+".")
		}
	}
	return lines
}

func (l NodeLoss) outcome() string {
	switch {
	case l.Result == NotSurvived:
		return l.Reason + acceptedMark(l.Accepted)
	case l.Recovered == 0:
		return "there would be nothing to recover"
	case l.Result == SurvivalUnknown:
		return platform.Text("HA would try to restart its {guests}")
	}
	return platform.Text("its {guests} would restart")
}

func afterSeconds(all []int64) string {
	switch {
	case len(all) == 0:
		return ""
	case slices.Min(all) == slices.Max(all):
		return fmt.Sprintf(" after %d s", all[0])
	}
	return fmt.Sprintf(" after %d to %d s", slices.Min(all), slices.Max(all))
}

// oneOf names some of the online nodes as alternatives, or returns all if none is missing.
func (p *Protection) oneOf(nodes []string, all string) string {
	const named = 3
	switch last := len(nodes) - 1; {
	case last == 0:
		return nodes[0]
	case len(nodes) == len(p.Losses):
		return all
	case last > named:
		return fmt.Sprintf("%s or one of %d others", strings.Join(nodes[:named], ", "), len(nodes)-named)
	default:
		return strings.Join(nodes[:last], ", ") + " or " + nodes[last]
	}
}
