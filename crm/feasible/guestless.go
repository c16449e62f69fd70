package feasible

import (
	"fmt"

	"pveha/internal/ha"
)

// byItsNode is the rule of a [No] for a unit or an address.
const byItsNode = "refused-by-node"

// askNode answers for a systemd unit or an address. Each node checks these services itself and
// publishes those that it would not start.
func (c *Cluster) askNode(q Question) Answer {
	raw, err := c.read(ha.RefusalsFile(q.SID.Type(), q.To))
	r := Reason{Verdict: No, Subject: Setting, Rule: byItsNode, Text: fmt.Sprintf("%.400s", ha.RefusalOf(q.SID, raw))}
	if err != nil {
		r = Reason{Verdict: Unknown, Subject: Setting, Text: fmt.Sprintf("that node's report about it cannot be read: %v", err)}
	}
	k := &check{Cluster: c, Question: q}
	if r.Text != "" {
		k.add(r)
	}
	for _, d := range c.guestlessDependencies(q) {
		if d.Subject == Network {
			k.link(d, Dependency{})
		} else if d.State == Failed {
			k.add(Reason{Verdict: No, Subject: Storage, Rule: byItsNode, Text: d.Fault})
		}
	}
	return k.answer()
}

// whyMayRunByLRM is [Cluster.WhyMayRun] for a unit or an address, which pvestatd does not know.
func (c *Cluster) whyMayRunByLRM(sid ha.SID, node string, since ha.Epoch) string {
	lrm, err := c.src.ReadLRMStatus(node)
	if err != nil || !lrm.ListsGuests() || lrm.Timestamp <= since || !c.isRecent(lrm.Timestamp) {
		return "the LRM of its node has not reported that it is stopped"
	}
	if _, listed := lrm.Guests[sid]; listed {
		return "the LRM of its node reports that it may run"
	}
	return ""
}
