package simulator

import (
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	guestcfg "pveha/internal/guest"
	"pveha/internal/ha"
)

// filePolicies is the file of a scenario that has the policies, as on a cluster.
const filePolicies = "go-policies.cfg"

// actionConfigure is "service SID configure KEY=VALUE...", which sets lines of the guest's own
// configuration, such as startup=order=1,up=30.
const actionConfigure = "configure"

// configure changes the guest's own configuration. An empty value deletes a line.
func (g *guest) configure(words []string) error {
	changes, err := parseSettings(words)
	if err != nil {
		return err
	}
	lines := settings{}
	maps.Copy(lines, g.lines)
	maps.Copy(lines, changes)
	maps.DeleteFunc(lines, func(_, value string) bool { return value == "" })
	g.lines = lines
	return nil
}

// configText returns the guest's own configuration as a file.
func (g *guest) configText() (text []byte) {
	for _, key := range slices.Sorted(maps.Keys(g.lines)) {
		text = fmt.Appendf(text, "%s: %s\n", key, g.lines[key])
	}
	return text
}

// editPolicies carries out a command "policy".
func (f *cfs) editPolicies(cmd Command) error {
	file, _ := hacfg.ParsePolicies(filePolicies, f.policies)
	var s settings
	var err error
	switch cmd.Action {
	case actionAdd:
		if s, err = parseSettings(cmd.Args[2:]); err == nil {
			err = file.Add(cmd.Args[1], hacfg.PolicyType(cmd.Args[0]), s)
		}
	case actionSet:
		if s, err = parseSettings(cmd.Args[1:]); err == nil {
			err = file.Change(cmd.Args[0], s.change())
		}
	case actionDelete:
		if !file.Remove(cmd.Args[0]) {
			err = fmt.Errorf("no such policy '%s'", cmd.Args[0])
		}
	}
	if err != nil {
		return err
	}
	raw, err := file.Write()
	if err == nil {
		f.policies, f.applied = raw, nil
	}
	return err
}

// Policies is that of [policy.Source]. In the simulator every tag counts as registered.
func (f *cfs) Policies() *policy.Applied {
	if services := f.services(); f.applied == nil {
		file, _ := hacfg.ParsePolicies(filePolicies, f.policies)
		cluster := policy.Cluster{Services: services, Traits: f.Traits, Pools: f.pools()}
		cluster.Rules, _ = hacfg.ParseRules(fileRules, f.rules)
		for _, p := range file.List {
			cluster.RegisteredTags = append(cluster.RegisteredTags, p.Tag)
		}
		f.applied = policy.Apply(file, cluster)
	}
	return f.applied
}

// pools returns the resource pools. The simulator has no user.cfg, so a guest names its pool in its own line "pool".
func (f *cfs) pools() hacfg.Pools {
	pools := hacfg.Pools{}
	for sid, g := range f.guests {
		if pool := g.lines["pool"]; pool != "" {
			pools[pool] = append(pools[pool], sid.Name())
		}
	}
	return pools
}

// Traits is that of [policy.Source].
func (f *cfs) Traits(sid ha.SID) guestcfg.Traits {
	if g := f.guests[sid]; g != nil && len(g.lines) > 0 {
		return guestcfg.ParseTraits(g.configText())
	}
	return guestcfg.Traits{}
}

// Policies implements [policy.Source].
func (m mount) Policies() *policy.Applied { return m.cfs.Policies() }

// SpreadGroups is a part of the master's environment.
func (m mount) SpreadGroups() map[string][]ha.SID { return m.cfs.Policies().SpreadGroups }

// Steering is a part of the master's environment. The simulator has no drains.
func (mount) Steering() (ha.Steering, error) { return ha.Steering{}, nil }

// Traits implements [policy.Source].
func (m mount) Traits(sid ha.SID) guestcfg.Traits { return m.cfs.Traits(sid) }
