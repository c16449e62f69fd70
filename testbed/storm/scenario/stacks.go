package scenario

import (
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// HasNativeDaemons reports whether a pve-ha-go daemon may run at some time.
func (h *Scenario) HasNativeDaemons() bool {
	switches := slices.ContainsFunc(h.Events, func(e Event) bool { return e.Verb == "switch" })
	return switches || slices.Contains(h.CRM, Native) || slices.Contains(h.LRM, Native)
}

// AllPerl returns the scenario with the Perl stack on every node.
func (h *Scenario) AllPerl() Scenario { return h.OnStack(Perl) }

// OnStack returns the scenario with one stack on every node. It has the default timeouts and no fence
// devices, because the Perl stack has nothing else.
func (h *Scenario) OnStack(stack Stack) Scenario {
	other := *h
	other.CRM = slices.Repeat([]Stack{stack}, len(h.CRM))
	other.LRM = other.CRM
	other.Watchdogs = map[string]ha.Timeouts{}
	if stack == Native {
		for _, name := range h.NodeNames() {
			other.Watchdogs[name] = ha.DefaultTimeouts
		}
	}
	other.Files = slices.Clone(h.Files)
	for i, f := range other.Files {
		if f.Name == store.DatacenterFile {
			other.Files[i].Text = strings.NewReplacer("fencing: hardware\n", "", "fencing: both\n", "").Replace(f.Text)
		}
	}
	other.Events = nil
	for _, e := range h.Events {
		switch e.Verb {
		case "watchdog", "device":
		case "switch":
			other.Events = append(other.Events, Event{e.At, e.Verb, []string{e.Args[0], string(stack)}})
		default:
			other.Events = append(other.Events, e)
		}
	}
	return other
}
