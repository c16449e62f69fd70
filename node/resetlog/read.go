package resetlog

import (
	"errors"
	"slices"
	"time"

	"pveha/node/resetlog/gaps"
)

// NodeIncidents has the incidents of both daemons of a node. Those of the LRM have all boots.
type NodeIncidents struct{ CRM, LRM Incidents }

// Read returns the incidents of this node, as far as they can be read. The arguments are as in [Config].
func Read(dir, runDir string) (NodeIncidents, error) {
	crm, crmErr := readIncidents(dir, runDir, "crm")
	lrm, lrmErr := readIncidents(dir, runDir, "lrm")
	return NodeIncidents{CRM: crm, LRM: lrm}, errors.Join(crmErr, lrmErr)
}

// NearMissesSince returns the near misses after a time, the oldest first.
func (n NodeIncidents) NearMissesSince(t time.Time) []gaps.NearMiss {
	all := slices.Concat(n.CRM.Gaps.Since(t).NearMisses, n.LRM.Gaps.Since(t).NearMisses)
	slices.SortStableFunc(all, func(a, b gaps.NearMiss) int { return a.Time.Compare(b.Time) })
	return all
}
