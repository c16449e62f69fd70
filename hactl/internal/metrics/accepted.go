package metrics

import "pveha/cfgparse/risks"

// The warnings that an administrator has accepted with "ha-manager risk accept". They are named after the
// checks of "doctor", and are accepted for the same subjects as there.

// accepts reports whether the warning of a check is accepted for one of the subjects.
func (c *Monitor) accepts(check string, subjects ...string) bool {
	return c.AcceptedRisks().Accepts(check, subjects...)
}

// acceptsOffline reports whether a node may be offline. It may not while services depend on it.
func (c *Monitor) acceptsOffline(n node) bool {
	return c.accepts(risks.NodeOffline, n.Name) && !c.DependsOn(n.Name)
}

// acceptsIgnoredRules reports whether rules may be ignored. For a rule whose header is not understood, "doctor"
// warns only of the line.
func (c *Monitor) acceptsIgnoredRules() bool {
	return c.accepts(risks.RuleNotUnderstood, risks.NoSubject) || c.accepts(risks.RulesFile, risks.NoSubject)
}

// acceptedRisks collects the accepted warnings that have an alert, with the label "id" of that alert.
func acceptedRisks(r *Reading, out *samples) {
	c := r.Cluster
	if c.accepts(risks.Disarmed, risks.NoSubject) {
		out.add(1, risks.Disarmed, "cluster/"+r.Name)
	}
	if c.acceptsIgnoredRules() {
		out.add(1, risks.RuleNotUnderstood, "cluster/"+r.Name)
	}
	c.acceptedMemberRisks(out)
	for _, n := range c.nodes {
		if c.acceptsOffline(n) {
			out.add(1, risks.NodeOffline, nodeID(n.Name))
		}
		if c.accepts(risks.NearMiss, n.Name) {
			out.add(1, risks.NearMiss, nodeID(n.Name))
		}
		if c.accepts(risks.Clocks, n.Name) {
			out.add(1, risks.Clocks, nodeID(n.Name))
		}
	}
	acceptedFaults(c, out)
	for _, s := range c.services {
		if s.State == notFound && c.accepts(risks.NoGuest, string(s.SID)) {
			out.add(1, risks.NoGuest, guestID(s.SID))
		}
		if c.accepts(risks.Unprotected, string(s.SID), s.Node) {
			out.add(1, risks.Unprotected, guestID(s.SID))
		}
	}
}
