package drain_test

import (
	"context"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
)

// aptClient implements [drain.Apt]. As with the real apt, a package whose postinst has failed is no update any more, and
// stays unconfigured.
type aptClient struct{ nodeClient }

const upgradeTime = 50 * time.Second

// offer puts a version into the repository. Nodes that have no version of the package get version 1.
func (c *cluster) offer(name, version string) {
	if c.offered == nil {
		c.offered = map[string]string{}
	}
	c.offered[name] = version
	for _, n := range c.nodes {
		if n.installed == nil {
			n.installed = map[string]string{}
		}
		if n.installed[name] == "" {
			n.installed[name] = "1"
		}
	}
}

func (a aptClient) Updates(_ context.Context, name string, _ bool) (updates drain.Updates, err error) {
	err = a.ask(name, func(n *node) {
		updates.Installed, updates.NeedsReboot = maps.Clone(n.installed), n.needsReboot
		for _, pkg := range slices.Sorted(maps.Keys(n.installed)) {
			if to := a.p.c.offered[pkg]; to != n.installed[pkg] {
				updates.Packages = append(updates.Packages, record.Package{Name: pkg, From: n.installed[pkg], To: to})
			}
		}
		if version, isKnown := a.p.c.offered["proxmox-ve"]; isKnown && version == "" {
			updates.Refusals = []string{"it would remove proxmox-ve"}
		}
	})
	return updates, err
}

func (a aptClient) Upgrade(_ context.Context, name, id string, packages []record.Package) error {
	c := a.p.c
	return a.ask(name, func(n *node) {
		if n.upgrades[id] != nil {
			return
		}
		if running := c.runningOn(name); len(running) > 0 {
			c.t.Errorf("%s is upgraded with %v", name, running)
		}
		progress := &drain.UpgradeProgress{State: drain.UpgradeRunning, Output: []string{"Unpacking ..."}, Log: "/var/log/upgrade"}
		n.upgrades, n.upgrading, n.needsReboot = map[string]*drain.UpgradeProgress{id: progress}, true, true
		c.events = append(c.events, "upgrade "+name)
		c.after(upgradeTime, func() {
			progress.State, n.upgrading = drain.UpgradeSucceeded, false
			for _, p := range packages {
				n.installed[p.Name] = p.To
			}
			if c.badPackage == nil {
				return
			}
			if failure := c.badPackage(n); failure != "" {
				progress.State, progress.Output, n.unconfigured = drain.UpgradeFailed, []string{failure}, []string{packages[0].Name}
			}
		})
	})
}

func (a aptClient) Progress(_ context.Context, name, id string) (progress drain.UpgradeProgress, err error) {
	err = a.ask(name, func(n *node) {
		if n.upgrades[id] != nil {
			progress = *n.upgrades[id]
		}
	})
	return progress, err
}
