package doctor

import (
	"strconv"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/release"
	"pveha/internal/store"
)

// oldNodeSettings reports settings for which a node of the cluster is too old.
func oldNodeSettings(x *checkRun) {
	droppedFenceOptions(x)
	nodes := x.releases
	note := func(file, id string, f release.Feature) *Finding {
		if len(nodes.Lack(f)) == 0 {
			return &Finding{}
		}
		return x.addFindingAt(file, x.sections[file][id], "%s", nodes.Warning(f))
	}
	for _, sid := range sorted(x.Resources.ByID) {
		if r := x.Resources.ByID[sid]; r.AutoRebalance != nil && !*r.AutoRebalance {
			note(store.ResourcesFile, string(sid), release.Exemption).mergeableAs(sid, "", ": "+nodes.Warning(release.Exemption))
		}
	}
	if len(x.Rules.ByID) > 0 {
		note(store.RulesFile, "", release.Placement)
	}
	for id, rule := range x.Rules.ByID {
		if rule.Type == hacfg.NodeAffinity && rule.Affinity == hacfg.Negative {
			note(store.RulesFile, id, release.Avoidance)
		}
	}
	// The unit of these depends on the release, so they are a problem even if a
	// release is unknown.
	if crs := x.Datacenter.CRS; crs != nil && (crs.Threshold != nil || crs.Margin != nil) {
		if warning := nodes.Warning(release.Percent); warning != "" {
			x.addFindingAt(store.DatacenterFile, 0, "%s", warning)
		}
	}
}

// oldestNode is the oldest supported release of Proxmox VE on other nodes. Release 8
// uses groups, which pve-ha-go still supports.
const oldestNode = 8

// major returns the release of Proxmox VE that a node has published, 0 if there is none.
func (f *Facts) major(node string) int {
	first, _, _ := strings.Cut(f.releases[node].Manager, ".")
	major, _ := strconv.Atoi(first)
	return major
}

func oldNode(x *checkRun) {
	for _, node := range sorted(x.releases) {
		if major := x.major(node); x.online(node) && major > 0 && major < oldestNode {
			x.addFinding("%s has release %d of Proxmox VE, and the oldest supported one is %d", node, major, oldestNode).onNodes(node)
		}
	}
}

func unknownRelease(x *checkRun) {
	for _, node := range sorted(x.releases) {
		if x.online(node) && x.major(node) == 0 {
			x.addFinding("%s: its release is not known", node).onNodes(node)
		}
	}
}

// perlNodes returns the online nodes whose LRM status has none of the keys of pve-ha-go.
func (f *Facts) perlNodes() []string {
	return f.nodesWith(func(lrm *ha.LRMStatus) bool { return lrm.Daemons() == "" })
}

func otherStacks(x *checkRun) {
	if nodes := x.perlNodes(); nodes != nil {
		text := platform.Text("the Perl stack, the HA services that come with Proxmox VE, runs on %s: as master it recovers {guests} only when the lock of their node has expired")
		if x.fencing.Mode.UsesDevices() {
			text += ", and uses no fence device"
		}
		x.addFinding(text, snapshot.SomeOf(nodes)).onNodes(nodes...)
	}
	older := x.nodesWith(func(lrm *ha.LRMStatus) bool {
		return lrm.Daemons() != "" && !release.AtLeast(lrm.Daemons(), release.Equal)
	})
	if older != nil {
		x.addFinding("an older release of pve-ha-go runs on %s", snapshot.SomeOf(older)).onNodes(older...).withAdvice("Upgrade it there")
	}
}

func newerPackage(x *checkRun) {
	if v := x.local.perlPackage; v != "" && !release.AtLeast(release.Equal, v) {
		x.addFinding("pve-ha-manager %s is newer than %s, which this package was compared with: its new settings have no effect in the daemons of pve-ha-go",
			v, release.Equal).onNodes(x.Node)
	}
}
