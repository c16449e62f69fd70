package doctor

import (
	"fmt"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
)

// The checks of settings that an older release of pve-ha-go in the cluster would drop.

// The releases of pve-ha-go that have brought settings.
const (
	release017 = "0.17.0"
	release018 = "0.18.0"
	release019 = "0.19.0"
	release020 = "0.20.0"
)

// policySettings has the first release that knows each property of a policy. An earlier one ignores the whole policy.
var policySettings = map[string]string{
	"after": release017, "all": release017, "command": release017, "comment": release017, "disable": release017,
	"max-pause": release017, "max-restarts": release017, "pause": release017, "ready": release017, "services": release017,
	"silence": release017, "tag": release017, "timeout": release017, "tries": release017,

	"http": release018, "max-crashes": release018, "tcp": release018,

	"interfaces": release019, "mounts": release019, "move-after": release019,

	"pool": release020,
}

// shownRelease returns the newest release of pve-ha-go that an LRM status proves, or "" for the Perl stack. Only 0.20
// and later publish their version. Earlier ones are recognized by the keys that they have added, so 0.19 looks like
// 0.18 while it knows no link and no storage.
func shownRelease(lrm *ha.LRMStatus) string {
	switch {
	case lrm.Version != "":
		return lrm.Version
	case !lrm.Conditions.Empty():
		return release019
	case lrm.ListsGuests():
		return release018
	case lrm.Boot != "":
		return release017
	case lrm.Daemons() != "":
		return "0.9.0"
	}
	return ""
}

// olderNodes returns the nodes with pve-ha-go that do not show a release, including those that are offline.
func (f *Facts) olderNodes(needed string) (nodes []string) {
	for _, node := range f.Nodes {
		if lrm := f.LRMs[node]; lrm != nil && shownRelease(lrm) != "" && !release.AtLeast(shownRelease(lrm), needed) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// seemOlder returns a clause that names the result of olderNodes.
func seemOlder(nodes []string, needed string) string {
	return fmt.Sprintf("pve-ha-go on %s seems to be older than %s", snapshot.SomeOf(nodes), strings.TrimSuffix(needed, ".0"))
}

// IgnoreNewRisks returns a warning if nodes cannot read a risk for which IsNew holds, and otherwise "".
func (f *Facts) IgnoreNewRisks() string {
	nodes := f.olderNodes(release020)
	if nodes == nil {
		return ""
	}
	return seemOlder(nodes, release020) + ", and ignores this acceptance until it is upgraded"
}

// newestSetting returns the setting of a policy that needs the newest release.
func newestSetting(p *hacfg.Policy) (setting, needed string) {
	if p.Type == hacfg.SpreadPolicy {
		return string(p.Type), release020
	}
	needed = release017
	if _, given := p.Get("silence"); given && p.Silence < hacfg.DefaultSilence {
		setting, needed = fmt.Sprint("silence ", p.Silence), release018
	}
	for _, key := range sorted(policySettings) {
		if _, given := p.Get(key); given && !release.AtLeast(needed, policySettings[key]) {
			setting, needed = key, policySettings[key]
		}
	}
	return setting, needed
}

// droppedOn returns the nodes that ignore a policy because of one of its settings, and a clause that says so. Any of
// them may become the master or receive its services.
func (f *Facts) droppedOn(p *hacfg.Policy) (nodes []string, why string) {
	setting, needed := newestSetting(p)
	if setting == "" || len(f.Policies.Served(p)) == 0 {
		return nil, ""
	}
	nodes = f.olderNodes(needed)
	return nodes, fmt.Sprintf("%s, and ignores the whole policy '%s' because of '%s'", seemOlder(nodes, needed), p.ID, setting)
}

// Dropped is the kind of a note about a policy that some nodes ignore because of a newer setting.
const Dropped policy.NoteKind = "dropped"

func (f *Facts) dropped() (notes []policy.Note) {
	for _, p := range f.Policies.File.List {
		if nodes, why := f.droppedOn(p); nodes != nil {
			notes = append(notes, policy.Note{Kind: Dropped, Policy: p.ID, Line: p.Line, Text: why})
		}
	}
	return notes
}

func droppedPolicies(x *checkRun) {
	for _, p := range x.Policies.File.List {
		if nodes, why := x.droppedOn(p); nodes != nil {
			x.addFindingAt(store.PoliciesFile, p.Line, "%s", why).onNodes(nodes...).withAdvice("Upgrade pve-ha-go there, or remove that setting until then")
		}
	}
}

// droppedFenceOptions leaves out the settings of on-isolation, which have a check of their own.
func droppedFenceOptions(x *checkRun) {
	if nodes := x.olderNodes(release018); nodes != nil && x.fencing.StartAloneGiven {
		x.addFindingAt(store.FenceOptionsFile, 0, "%s, and ignores 'start-alone'", seemOlder(nodes, release018)).onNodes(nodes...)
	}
}
