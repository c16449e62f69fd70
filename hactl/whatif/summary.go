package whatif

import (
	"slices"
	"strings"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// Summarize groups the problems that keep selects by their text, and returns one line per text with
// the affected services.
func Summarize(problems []Problem, keep func(Kind) bool) (lines []string) {
	services := map[string][]ha.SID{}
	for _, p := range problems {
		sids, seen := services[p.Text]
		if !keep(p.Kind) {
			continue
		}
		if !seen {
			lines = append(lines, p.Text)
		}
		if p.SID != "" {
			sids = append(sids, p.SID)
		}
		services[p.Text] = sids
	}
	for i, text := range lines {
		if sids := services[text]; len(sids) > 0 {
			lines[i] = snapshot.SomeOf(sids) + ": " + text
		}
	}
	return lines
}

// About returns the problem as a statement about some services.
func (p Problem) About(sids ...ha.SID) string {
	beginsWithModal := slices.Contains([]Kind{NoNode, CannotStart, CannotMove, AtRisk, Unsure}, p.Kind)
	beginsWithSingular := p.Kind == Detour || p.Kind == NoStorage
	switch names := snapshot.SomeOf(sids); {
	case beginsWithModal, beginsWithSingular && len(sids) == 1:
		return names + " " + p.Text
	case beginsWithSingular:
		return "each of " + names + " " + p.Text
	default:
		return names + " would be affected: " + p.Text
	}
}

// byReason joins lines "NODE: REASON" in parentheses, and gives each reason once.
func byReason(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	var reasons []string
	nodes := map[string][]string{}
	for _, line := range lines {
		node, reason, _ := strings.Cut(line, ": ")
		if nodes[reason] == nil {
			reasons = append(reasons, reason)
		}
		nodes[reason] = append(nodes[reason], node)
	}
	for i, reason := range reasons {
		reasons[i] = strings.TrimSuffix(snapshot.SomeOf(nodes[reason])+": "+reason, ": ")
	}
	return " (" + strings.Join(reasons, "; ") + ")"
}
