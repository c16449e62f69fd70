package daemons

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/etcd/internal/owner"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/linkwatch"
)

// rereadPause is the pause after the policies could not be read.
const rereadPause = time.Second

// unitNeeds tells the monitors which interfaces and mounts the health policies of the units name. It covers the units
// of all nodes, because the master needs to know where they would work.
type unitNeeds struct {
	local  owner.Node
	links  *linkwatch.Monitor
	mounts *mountMonitor
}

// run follows the configuration until ctx ends.
func (n unitNeeds) run(ctx context.Context) {
	changes := n.local.Files.Watch(ctx, store.WatchConfig{})
	defer changes.Close()
	retry := time.After(0)
	for {
		select {
		case events := <-changes.Events():
			ofPolicies := func(e store.Event) bool { return e.File == store.PoliciesFile }
			if !owner.Changed(events) && !slices.ContainsFunc(events, ofPolicies) {
				continue
			}
		case <-retry:
		case <-ctx.Done():
			return
		}
		if err := n.update(ctx); err != nil {
			retry = time.After(rereadPause) // the LRM logs store failures
		}
	}
}

func (n unitNeeds) update(ctx context.Context) error {
	raw, err := n.local.Files.Read(ctx, store.PoliciesFile)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return err
	}
	owners, err := n.local.Services(ctx, ha.UnitType)
	if err != nil {
		return err
	}
	units := policy.Cluster{Services: map[ha.SID]ha.ServiceConfig{}, Traits: func(ha.SID) guest.Traits { return guest.Traits{} }}
	for name, node := range owners {
		units.Services[ha.GuestlessSID(name)] = ha.ServiceConfig{Node: node}
	}
	file, _ := hacfg.ParsePolicies(store.PoliciesFile, raw) // the LRM logs the problems
	policies := policy.Apply(file, units).Health
	n.links.SetNeeds(neededLinks(policies))
	n.mounts.setNeeds(neededMounts(policies, slices.Collect(maps.Keys(owners))))
	return nil
}

func neededLinks(policies map[ha.SID]*hacfg.Policy) map[string]linkwatch.Need {
	links := map[string]linkwatch.Need{}
	for sid, p := range policies {
		if len(p.Interfaces) > 0 {
			links[string(sid)] = linkwatch.Need{Interfaces: p.Interfaces}
		}
	}
	return links
}

// neededMounts leaves out the mount points that are services themselves. Those are mounted on one node only, and a
// fault on all others would prevent every failover.
func neededMounts(policies map[ha.SID]*hacfg.Policy, services []string) map[ha.SID][]string {
	mounts := map[ha.SID][]string{}
	for sid, p := range policies {
		for _, point := range p.Mounts {
			mountsIt := func(unit string) bool { return mountPointOf(unit) == filepath.Clean(point) }
			if !slices.ContainsFunc(services, mountsIt) {
				mounts[sid] = append(mounts[sid], point)
			}
		}
	}
	return mounts
}

// mountPointOf returns the path that the name of a mount unit encodes (see systemd.unit(5)), or "" for another unit.
func mountPointOf(unit string) string {
	escaped, isMount := strings.CutSuffix(unit, ".mount")
	point, err := strconv.Unquote(`"/` + strings.ReplaceAll(escaped, "-", "/") + `"`)
	if !isMount || err != nil {
		return ""
	}
	return point
}
