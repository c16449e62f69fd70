package node

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
)

const (
	// traitsAge is how many seconds the traits of a guest are cached. They are also read again when the version of
	// its configuration changes, but that alone is not enough, because a restart of pmxcfs resets the versions.
	traitsAge = 600
	// traitsPause is how many seconds no guest configuration is read after an error. A hung file system then costs
	// one timeout instead of one per guest.
	traitsPause = 10
)

// policyEnv provides the files on which policies depend.
type policyEnv interface {
	reader
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	Datacenter() (*hacfg.Datacenter, error)
	fileVersions() (store.Versions, error)
	Monotonic() ha.Instant
	Logf(level ha.Level, format string, args ...any)
	LogProblems(problems []hacfg.Problem)
}

// cachedPolicies is the policy file as it applies to the services.
type cachedPolicies struct {
	env       policyEnv
	resources *cachedResources
	file      Cached[*hacfg.Policies]
	rules     Cached[*hacfg.Rules]
	pools     cachedPools

	mu      sync.Mutex
	applied *policy.Applied
	from    policyInputs

	traits     map[uint32]readTraits
	period     ha.Instant // the period in which deleted guests were last removed from traits
	pausedTill ha.Instant
	misses     int // calls of Traits that could not read
}

// policyInputs identify what policies were applied to.
type policyInputs struct {
	file       *hacfg.Policies
	resources  *hacfg.Resources
	datacenter *hacfg.Datacenter
	rules      *hacfg.Rules // only if a policy has "after"
	pools      *hacfg.Pools // only if a policy has "pool"
	guests     int64        // version of the guest list
	period     ha.Instant   // changes after traitsAge
}

type readTraits struct {
	guest.Traits
	of     store.Guest
	period ha.Instant // in which they were read
}

var _ policy.Source = (*Node)(nil)

// Policies implements [policy.Source].
func (n *Node) Policies() *policy.Applied { return ifCurrent(n.policies.apply) }

var noPolicies = &policy.Applied{Unknown: true}

var errPoliciesFailed = errors.New("the policies have failed")

// ifCurrent returns no policies if their part has failed, because the last ones may since have been changed or removed.
func ifCurrent(read func() *policy.Applied) *policy.Applied {
	applied := read()
	if !supervise.IsCurrent(supervise.Policies) {
		return noPolicies
	}
	return applied
}

// SpreadGroups returns [policy.Applied.SpreadGroups]. Without a spread policy it reads only the policy file, whatever
// the other policies depend on.
func (n *Node) SpreadGroups() map[string][]ha.SID {
	file, err := n.policies.readFile()
	if err != nil {
		return ifCurrent(n.policies.last).SpreadGroups
	}
	spreads := func(p *hacfg.Policy) bool { return p.Type == hacfg.SpreadPolicy && !p.Disabled }
	if !slices.ContainsFunc(file.List, spreads) {
		return nil
	}
	return n.Policies().SpreadGroups
}

// last returns the policies as they were last applied.
func (c *cachedPolicies) last() *policy.Applied {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.applied, &policy.Applied{})
}

// Traits implements [policy.Source].
func (n *Node) Traits(sid ha.SID) guest.Traits {
	n.policies.mu.Lock()
	defer n.policies.mu.Unlock()
	return n.policies.traitsOf(sid)
}

func (c *cachedPolicies) apply() *policy.Applied {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.applied == nil {
		c.applied = &policy.Applied{}
	}
	from, services, err := c.inputs()
	if err != nil || from == c.from {
		return c.applied
	}
	cluster, misses := policy.Cluster{Services: services, Rules: from.rules}, c.misses
	if from.datacenter != nil {
		cluster.RegisteredTags = from.datacenter.RegisteredTags
	}
	if from.pools != nil {
		cluster.Pools = *from.pools
	}
	applied := c.evaluate(from.file, cluster)
	if applied == nil || c.misses != misses {
		return c.applied
	}
	for _, note := range applied.Notes {
		if !slices.Contains(c.applied.Notes, note) {
			c.env.Logf(ha.LevelWarning, "%s line %d: %s", store.PoliciesFile, note.Line, note.Text)
		}
	}
	c.applied, c.from = applied, from
	return applied
}

// evaluate applies the policies, or returns nil if that fails. A supervised call must not wait for the cluster store,
// so it only notes which guests it needs. These are then read, and the call is repeated.
func (c *cachedPolicies) evaluate(file *hacfg.Policies, cluster policy.Cluster) *policy.Applied {
	traits := map[ha.SID]guest.Traits{}
	for {
		missing := map[ha.SID]bool{}
		cluster.Traits = func(sid ha.SID) guest.Traits {
			if _, isRead := traits[sid]; !isRead {
				missing[sid] = true
			}
			return traits[sid]
		}
		applied := supervise.Ask(supervise.Policies, func() *policy.Applied { return policy.Apply(file, cluster) })
		if applied == nil || len(missing) == 0 {
			return applied
		}
		for _, sid := range slices.Sorted(maps.Keys(missing)) {
			traits[sid] = c.traitsOf(sid)
		}
	}
}

func (c *cachedPolicies) readFile() (*hacfg.Policies, error) {
	if !supervise.IsCurrent(supervise.Policies) {
		return nil, errPoliciesFailed
	}
	raw, err := c.env.Read(store.PoliciesFile)
	if err != nil {
		return nil, err
	}
	return c.file.parsed(raw, func(raw []byte) (*hacfg.Policies, error) {
		var file *hacfg.Policies
		var problems []hacfg.Problem
		if !supervise.Call(supervise.Policies, func() { file, problems = hacfg.ParsePolicies(store.PoliciesFile, raw) }) {
			return nil, errPoliciesFailed
		}
		c.env.LogProblems(problems)
		return file, nil
	})
}

// inputs reads everything on which the policies depend. If there are no policies, it reads only their file.
func (c *cachedPolicies) inputs() (from policyInputs, services map[ha.SID]ha.ServiceConfig, err error) {
	from.file, err = c.readFile()
	if err != nil || len(from.file.List) == 0 {
		return from, nil, err
	}
	if from.file != c.from.file { // it may name services that this daemon has had no reason to read
		if _, _, err = c.env.Services(); err != nil {
			return from, nil, err
		}
	}
	if slices.ContainsFunc(from.file.List, func(p *hacfg.Policy) bool { return p.After != nil }) {
		from.rules, err = c.rules.Read(c.env, store.RulesFile, func(raw []byte) *hacfg.Rules {
			rules, _ := hacfg.ParseRules(store.RulesFile, raw) // the master logs the problems
			return rules
		})
		if err != nil {
			return from, nil, err
		}
	}
	if slices.ContainsFunc(from.file.List, func(p *hacfg.Policy) bool { return p.Pool != "" }) {
		if from.pools, err = c.pools.read(c.env); err != nil {
			return from, nil, err
		}
	}
	from.datacenter, err = c.env.Datacenter()
	c.resources.mu.Lock()
	defer c.resources.mu.Unlock()
	from.resources, from.guests, from.period = c.resources.joined, c.resources.latest.Version, c.env.Monotonic()/traitsAge
	return from, c.resources.services, err
}

// traitsOf is called with mu held.
func (c *cachedPolicies) traitsOf(sid ha.SID) guest.Traits {
	now := c.env.Monotonic()
	c.resources.mu.Lock()
	guests := c.resources.latest.ByID
	c.resources.mu.Unlock()
	if c.traits == nil {
		c.traits = map[uint32]readTraits{}
	}
	if period := now / traitsAge; period != c.period {
		c.period = period
		maps.DeleteFunc(c.traits, func(id uint32, _ readTraits) bool { return guests[id].Node == "" })
	}
	id, _ := guestID(sid)
	listed, exists := guests[id]
	if !exists {
		return guest.Traits{}
	}
	known := c.traits[id]
	if known.of == listed && known.period == c.period {
		return known.Traits
	}
	if now >= c.pausedTill {
		raw, err := c.env.Read(store.GuestFile(listed.Node, listed.Type, id))
		if err != nil {
			c.pausedTill = c.env.Monotonic() + traitsPause
		} else if raw != nil { // else it has just been moved
			c.traits[id] = readTraits{guest.ParseTraits(raw), listed, c.period}
			return c.traits[id].Traits
		}
	}
	c.misses++
	return known.Traits
}
