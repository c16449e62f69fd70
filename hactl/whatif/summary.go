package whatif

import (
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
