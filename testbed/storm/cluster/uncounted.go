package cluster

import (
	"regexp"
	"strings"
	"time"

	"pveha/cfgparse/policy"
	"pveha/crm/feasible"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// uncounted runs calls that only policies and placement preferences need. These calls are neither
// counted nor interrupted, so that the faults of a saved scenario still hit the same calls as when
// the scenario was found.
func uncounted[T any](p *Process, calls func() T) T {
	was := p.uncounted
	p.uncounted = true
	defer func() { p.uncounted = was }()
	return calls()
}

// Policies implements [policy.Source].
func (e crmEnv) Policies() *policy.Applied { return uncounted(e.Process, e.CRM.Policies) }

// Traits implements [policy.Source].
func (e crmEnv) Traits(sid ha.SID) guest.Traits {
	return uncounted(e.Process, func() guest.Traits { return e.CRM.Traits(sid) })
}

// Policies implements [policy.Source].
func (e lrmEnv) Policies() *policy.Applied { return uncounted(e.Process, e.LRM.Policies) }

// Traits implements [policy.Source].
func (e lrmEnv) Traits(sid ha.SID) guest.Traits {
	return uncounted(e.Process, func() guest.Traits { return e.LRM.Traits(sid) })
}

// SpreadGroups is a part of the master's environment.
func (e crmEnv) SpreadGroups() map[string][]ha.SID { return uncounted(e.Process, e.CRM.SpreadGroups) }

// Advisor implements [feasible.Advisors].
func (e crmEnv) Advisor() feasible.Advisor { return advisor{e.CRM.Advisor(), e.Process} }

// advisor wraps the real advisor and replaces what depends on pvestatd, which simulated nodes do
// not run.
type advisor struct {
	feasible.Advisor
	process *Process
}

func (a advisor) Ask(q feasible.Question) feasible.Answer {
	return uncounted(a.process, func() feasible.Answer { return a.Advisor.Ask(q) })
}

func (a advisor) Inactive(sid ha.SID, node string) []string {
	return uncounted(a.process, func() []string { return a.Advisor.Inactive(sid, node) })
}

func (a advisor) Dependencies(q feasible.Question) []feasible.Dependency {
	return uncounted(a.process, func() []feasible.Dependency { return a.Advisor.Dependencies(q) })
}

func (a advisor) FreeMemory(node string) (bytes int64, known bool) {
	bytes = uncounted(a.process, func() int64 {
		bytes, known = a.Advisor.FreeMemory(node)
		return bytes
	})
	return bytes, known
}

// Unrest implements [feasible.Advisor]. It overlooks a guest that has just started, as pvestatd
// would, which reports every ten seconds (pve-manager, PVE/Service/pvestatd.pm).
func (a advisor) Unrest(sid ha.SID, _ string, _ ha.Epoch) string {
	c := a.process.Host.Cluster
	for _, n := range c.Nodes {
		if m := n.Guests[sid]; m != nil && c.Loop.Now()-m.Since >= 10*time.Second {
			return "its guest runs"
		}
	}
	return ""
}

var (
	reasons = regexp.MustCompile(`,"wait_groups":\[.*?\}\}\]|"wait_groups":\[.*?\}\}\],?|,"wait":\{[^}]*\}`)
	endings = regexp.MustCompile(`("admin":true|"deadline":[0-9]+),"for":`)
)

// withoutReasons removes the parts of a status that only explain waits to the administrator. A
// change in these parts gives a daemon nothing to do, but waking the daemon would consume random
// numbers and so alter saved scenarios.
func withoutReasons(status string) string {
	if !strings.Contains(status, `"for":`) {
		return status
	}
	status = reasons.ReplaceAllString(status, "")
	return endings.ReplaceAllString(status, `"for":`)
}
