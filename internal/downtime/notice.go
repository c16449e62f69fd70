package downtime

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Notice is a notification for the administrators.
type Notice struct{ Subject, Text string }

// maxNamed is how many guests the subject names for each state. The text names all.
const maxNamed = 3

// newNotice words a notification, with one line for all guests that share a node and a reason.
func newNotice(findings map[ha.SID]finding) Notice {
	var order []finding
	byFinding, byState := map[finding][]ha.SID{}, map[string][]ha.SID{}
	for _, sid := range slices.Sorted(maps.Keys(findings)) {
		f := findings[sid]
		if byFinding[f] == nil {
			order = append(order, f)
		}
		byFinding[f] = append(byFinding[f], sid)
		byState[f.state()] = append(byState[f.state()], sid)
	}
	var parts, lines []string
	for _, state := range slices.Sorted(maps.Keys(byState)) {
		parts = append(parts, fmt.Sprintf("%s for %d minutes: %s", state, ha.LongWait/60, ha.Some(byState[state], maxNamed)))
	}
	for _, f := range order {
		sids := byFinding[f]
		lines = append(lines, fmt.Sprintf("%s on %s: %s.", ha.Some(sids, len(sids)), cmp.Or(f.node, "no node"), f.describe()))
	}
	return Notice{Subject: "HA: " + strings.Join(parts, "; "), Text: strings.Join(lines, "\n")}
}

func (f finding) state() string {
	if f.unknown {
		return "state unknown"
	}
	return "down"
}

func (f finding) describe() string {
	if !f.wait.Holds() {
		return f.state() + platform.Text(". See {'ha-manager explain'}")
	}
	return fmt.Sprintf("%s, waiting %s. %s", f.state(), f.wait, f.wait.Remedy(f.node))
}
