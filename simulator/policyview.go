package simulator

import (
	"maps"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/ha"
)

// PolicyView is the policy file with what it does now. Callers must not change it.
type PolicyView struct {
	File     *hacfg.Policies
	Problems []hacfg.Problem
	*policy.Applied
	Review []policy.Note
	// Lines has the own configuration of the guests that have one, see "service SID configure".
	Lines map[ha.SID]map[string]string
}

// Policies returns the policies. It returns last, which may be nil, if nothing has changed since.
func (c *Cluster) Policies(last *PolicyView) *PolicyView {
	applied := c.cfs.Policies()
	if last != nil && last.Applied == applied {
		return last
	}
	v := &PolicyView{Applied: applied, Lines: map[ha.SID]map[string]string{}}
	v.File, v.Problems = hacfg.ParsePolicies(filePolicies, c.cfs.policies)
	cluster := policy.Cluster{Services: c.cfs.services(), Traits: c.cfs.Traits, Pools: c.cfs.pools()}
	for _, p := range v.File.List {
		cluster.RegisteredTags = append(cluster.RegisteredTags, p.Tag)
	}
	v.Review = applied.Review(v.File, cluster)
	for sid, g := range c.cfs.guests {
		if len(g.lines) > 0 {
			v.Lines[sid] = maps.Clone(g.lines)
		}
	}
	return v
}
