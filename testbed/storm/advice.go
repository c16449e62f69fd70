package storm

import (
	"regexp"
	"strings"
	"time"

	"pveha/cfgparse/policy"
	"pveha/crm/feasible"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// advice makes calls that only policies and preferences need. No process is interrupted in them, so
// that a kept history meets each of its faults at the call for which it was found.
func advice[T any](p *process, calls func() T) T {
	was := p.advised
	p.advised = true
	defer func() { p.advised = was }()
	return calls()
}

// Policies implements [policy.Source].
func (e crmEnv) Policies() *policy.Applied { return advice(e.process, e.CRM.Policies) }

// Traits implements [policy.Source].
func (e crmEnv) Traits(sid ha.SID) guest.Traits {
	return advice(e.process, func() guest.Traits { return e.CRM.Traits(sid) })
}

// Policies implements [policy.Source].
func (e lrmEnv) Policies() *policy.Applied { return advice(e.process, e.LRM.Policies) }

// Traits implements [policy.Source].
func (e lrmEnv) Traits(sid ha.SID) guest.Traits {
	return advice(e.process, func() guest.Traits { return e.LRM.Traits(sid) })
}

// Advisor implements [feasible.Advisors].
func (e crmEnv) Advisor() feasible.Advisor { return advisor{e.CRM.Advisor(), e.process} }

// advisor is the real one, but for the reports of pvestatd, which the nodes of a storm do not run.
type advisor struct {
	feasible.Advisor
	process *process
}

func (a advisor) Ask(q feasible.Question) feasible.Answer {
	return advice(a.process, func() feasible.Answer { return a.Advisor.Ask(q) })
}

func (a advisor) Inactive(sid ha.SID, node string) []string {
	return advice(a.process, func() []string { return a.Advisor.Inactive(sid, node) })
}

// Unrest knows a guest that was started a moment ago no better than pvestatd, which reports every ten
// seconds (pve-manager, PVE/Service/pvestatd.pm).
func (a advisor) Unrest(sid ha.SID, _ string, _ ha.Epoch) string {
	c := a.process.node.c
	for _, n := range c.nodes {
		if m := n.guests[sid]; m != nil && c.loop.Now()-m.since >= 10*time.Second {
			return "its guest runs"
		}
	}
	return ""
}

var (
	reasons = regexp.MustCompile(`,"wait_groups":\[.*?\}\}\]|"wait_groups":\[.*?\}\}\],?|,"wait":\{[^}]*\}`)
	endings = regexp.MustCompile(`("admin":true|"deadline":[0-9]+),"for":`)
)

// withoutReasons removes the parts of a status that only explain waits to the administrator. A daemon finds
// nothing to do when they change, but to wake it would shift the random numbers of a kept history.
func withoutReasons(status string) string {
	if !strings.Contains(status, `"for":`) {
		return status
	}
	status = reasons.ReplaceAllString(status, "")
	return endings.ReplaceAllString(status, `"for":`)
}
