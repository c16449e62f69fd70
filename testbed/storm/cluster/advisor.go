package cluster

import (
	"time"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// Advisor implements [feasible.Advisors].
func (e crmEnv) Advisor() feasible.Advisor { return advisor{e.CRM.Advisor(), e.Process} }

// advisor wraps the real advisor and replaces what depends on pvestatd, which simulated nodes do
// not run.
type advisor struct {
	feasible.Advisor
	process *Process
}

// WhyMayRun implements [feasible.Advisor]. It overlooks a guest that has just started, as pvestatd
// would, which reports every ten seconds (pve-manager, PVE/Service/pvestatd.pm).
func (a advisor) WhyMayRun(sid ha.SID, _ string, _ ha.Epoch) string {
	c := a.process.Host.Cluster
	for _, n := range c.Nodes {
		if m := n.Guests[sid]; m != nil && c.Loop.Now()-m.Since >= 10*time.Second {
			return "its guest runs"
		}
	}
	return ""
}
