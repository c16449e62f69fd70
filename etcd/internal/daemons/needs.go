package daemons

import (
	"context"
	"errors"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/etcd/internal/owner"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/node/linkwatch"
	"pveha/pmxcfsio"
)

// rereadPause is the pause after the policies could not be read.
const rereadPause = time.Second

// unitNeeds tells the monitors which interfaces and mounts the health policies of the units name. It covers the units
// of all nodes, because the master needs to know where they would work.
type unitNeeds struct {
	local owner.Node
	links *linkwatch.Monitor
}

// run follows the configuration until ctx ends.
func (n unitNeeds) run(ctx context.Context) {
	changes := n.local.Files.Watch(ctx, pmxcfsio.WatchConfig{})
	defer changes.Close()
	retry := time.After(0)
	for {
		select {
		case events := <-changes.Events():
			ofPolicies := func(e pmxcfsio.Event) bool { return e.File == pmxcfsio.PoliciesFile }
			if !owner.Changed(events) && !slices.ContainsFunc(events, ofPolicies) {
				continue
			}
		case <-retry:
		case <-ctx.Done():
			return
		}
		if policies, err := n.healthPolicies(ctx); err == nil {
			n.apply(policies)
		} else {
			retry = time.After(rereadPause) // the LRM logs store failures
		}
	}
}

func (n unitNeeds) healthPolicies(ctx context.Context) (map[ha.SID]*hacfg.Policy, error) {
	raw, err := n.local.Files.Read(ctx, pmxcfsio.PoliciesFile)
	if err != nil && !errors.Is(err, pmxcfsio.ErrAbsent) {
		return nil, err
	}
	owners, err := n.local.Services(ctx, ha.UnitType)
	if err != nil {
		return nil, err
	}
	units := policy.Cluster{Services: map[ha.SID]ha.ServiceConfig{}, Traits: func(ha.SID) guest.Traits { return guest.Traits{} }}
	for name, node := range owners {
		units.Services[ha.GuestlessSID(name)] = ha.ServiceConfig{Node: node}
	}
	file, _ := hacfg.ParsePolicies(pmxcfsio.PoliciesFile, raw) // the LRM logs the problems
	return policy.Apply(file, units).Health, nil
}

func (n unitNeeds) apply(policies map[ha.SID]*hacfg.Policy) {
	links := map[string]linkwatch.Need{}
	for sid, p := range policies {
		if len(p.Interfaces) > 0 {
			links[string(sid)] = linkwatch.Need{Interfaces: p.Interfaces}
		}
	}
	n.links.SetNeeds(links)
}
