package playground

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	applying "pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/simulator"
)

// filePolicies has the same name in a scenario and on a cluster.
const filePolicies = "go-policies.cfg"

// PolicyView is one policy with its current effect.
type PolicyView struct {
	ID       string            `json:"id"`
	Type     hacfg.PolicyType  `json:"type"`
	Settings map[string]string `json:"settings"` // including default values
	Disabled bool              `json:"disabled"`
	Comment  string            `json:"comment"`
	Applies  []ha.SID          `json:"applies"`
	Notes    []string          `json:"notes"` // notes about parts that have no effect
}

// policiesView is the part of a [ClusterView] that follows from a [simulator.PolicyView].
type policiesView struct {
	of       *simulator.PolicyView
	policies []PolicyView
	problems []string
}

// update recomputes the view if the policies or the guests have changed.
func (v *policiesView) update(c *simulator.Cluster) {
	now := c.Policies(v.of)
	if now == v.of {
		return
	}
	*v = policiesView{of: now}
	for i := range now.Problems {
		v.problems = append(v.problems, now.Problems[i].Error())
	}
	for _, p := range now.File.List {
		one := PolicyView{ID: p.ID, Type: p.Type, Settings: map[string]string{}, Disabled: p.Disabled, Comment: p.Comment, Applies: now.Served(p)}
		for _, s := range slices.Concat(p.Scope(), p.Settings()) {
			one.Settings[s.Key] = s.Value
		}
		for _, n := range slices.Concat(now.Notes, now.Review) {
			if n.Policy == p.ID && n.Kind != applying.Markless { // simulated guests have no identity mark
				one.Notes = append(one.Notes, n.Text)
			}
		}
		v.policies = append(v.policies, one)
	}
}

// policyLines returns the lines of a guest's configuration that policies rely on.
func policyLines(config []byte) map[string]string {
	lines := map[string]string{}
	for line := range strings.Lines(string(config)) {
		if strings.HasPrefix(line, "[") {
			break
		}
		if key, value, _ := strings.Cut(line, ":"); slices.Contains([]string{"startup", "tags", "agent"}, key) {
			lines[key] = strings.TrimSpace(value)
		}
	}
	return lines
}

// policies removes the guests' identity marks from the policy file, because simulated guests have
// none. A mark that does not match the imported guest is kept, so that the entry remains
// ineffective, as on the real cluster.
func (im *importer) policies() {
	raw := im.raw[filePolicies]
	if raw == nil {
		return
	}
	file, _ := hacfg.ParsePolicies(filePolicies, raw) // importer.file has already reported the problems
	unknown := map[ha.SID]bool{}
	for sid := range im.resources.ByID {
		if im.configs[sid] == nil {
			unknown[sid] = true
		}
	}
	for _, p := range file.List {
		for _, n := range slices.Concat(p.Services, p.After) {
			if n.Mark != "" && (unknown[n.SID] || guest.ParseTraits(im.configs[n.SID]).Mark == n.Mark) {
				raw = bytes.ReplaceAll(raw, []byte(n.String()), []byte(n.SID))
			}
		}
		if p.Pool != "" {
			im.note("pools are not imported, so policy '%s' applies to nothing until 'service SID configure pool=%s' adds a guest", p.ID, p.Pool)
		}
		if p.Tag != "" && !slices.Contains(im.registered, p.Tag) {
			im.note("the tag '%s' of policy '%s' is not registered in the given files; here every tag counts", p.Tag, p.ID)
		}
	}
	im.raw[filePolicies] = raw
	if len(unknown) > 0 && len(file.List) > 0 {
		im.note("the policies know no tags, startup order or agent of %s, whose configuration was not given", ha.Some(slices.Sorted(maps.Keys(unknown)), 5))
	}
}
