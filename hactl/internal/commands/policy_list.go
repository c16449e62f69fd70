package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
)

const cellWidth = 22 // of the two wide columns, so that the table fits 80

// The states of a policy in a list.
const (
	policyInUse      = "in use"
	policyDisabled   = "disabled"
	policyNotApplied = "not applied"
)

// listedPolicy is a policy with what it does now.
type listedPolicy struct {
	*hacfg.Policy
	state  string
	served []ha.SID
	notes  []string
	// together is the rule of the "together add" that has created it, or "".
	together string
}

// listPolicies implements "policy list", and "policy config".
func listPolicies(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	if _, err := q.Policies(ctx); err != nil { // it prints the problems, and so the sections that are no policies
		return err
	}
	var resource cli.ServiceID
	if p.Has("resource") {
		var err error
		if resource, err = q.ServiceID(ctx, p.Get("resource")); err != nil {
			return err
		}
	}
	facts := q.Examine(ctx)
	all := facts.Policies
	if all.Err != nil {
		return all.Err
	}
	asText := p.Format() == cmdline.Text
	var rows []cmdline.Row
	var notes []string
	findings := map[string][]policy.Note{}
	for _, n := range all.Findings {
		findings[n.Policy] = append(findings[n.Policy], n)
	}
	rules, _ := q.Quietly().Rules(ctx) // without them, no policy is shown as part of a group
	for _, one := range all.File.List {
		if p.Has("type") && p.Get("type") != string(one.Type) || p.Has("resource") && !all.Counts(one, resource.SID) {
			continue
		}
		listed := newListedPolicy(facts, one, findings[one.ID])
		listed.together = togetherOf(rules, one)
		if asText {
			rows, notes = append(rows, listed.cells()), append(notes, listed.notes...)
		} else {
			rows = append(rows, listed.row(all.File.Digest))
		}
	}
	if err := q.PrintRows([]string{"policy", "type", "settings", "applies to"}, rows, p); err != nil || p.Flag("quiet") || !asText {
		return err
	}
	var below cmdline.Page
	below.List("Notes", notes)
	fmt.Fprint(q.Stdio.Out, below.String())
	return nil
}

func newListedPolicy(facts *doctor.Facts, p *hacfg.Policy, findings []policy.Note) listedPolicy {
	l := listedPolicy{Policy: p, state: policyInUse, served: facts.Policies.Served(p)}
	hasEffect := func(sid ha.SID) bool { return facts.InactiveReason(p.Type, sid) == "" }
	if len(l.served) > 0 && !slices.ContainsFunc(l.served, hasEffect) {
		l.state = policyNotApplied
	}
	for _, n := range findings {
		l.notes = append(l.notes, n.Text)
		if n.Kind == policy.Unusable || n.Kind == policy.Unregistered {
			l.state = policyNotApplied
		}
	}
	if p.Disabled {
		l.state = policyDisabled
	}
	return l
}

// cells returns the row for display.
func (l listedPolicy) cells() cmdline.Row {
	var settings strings.Builder
	all := slices.Concat(l.Scope(), l.Settings())
	if l.together != "" {
		all = append(all, hacfg.Setting{Key: "together", Value: l.together})
	}
	if l.Comment != "" {
		all = append(all, hacfg.Setting{Key: "comment", Value: l.Comment})
	}
	for _, s := range all {
		settings.WriteString(cmdline.Fill("", "  ", settingText(s), cellWidth))
	}
	applies := ha.Some(l.served, cmdline.MaxListed)
	switch {
	case l.state != policyInUse:
		applies = "nothing: " + l.state
	case applies == "":
		applies = "nothing"
	}
	return cmdline.Row{"policy": l.ID, "type": string(l.Type), "settings": settings.String(), "applies to": cmdline.Fill("", "", applies, cellWidth)}
}

// settingText returns a setting for display.
func settingText(s hacfg.Setting) string {
	switch s.Key {
	case "all":
		return s.Key
	case "services", "after":
		var sids []ha.SID
		for _, sid := range cfgparse.SplitList(s.Value) {
			sids = append(sids, ha.SID(sid))
		}
		s.Key, s.Value = strings.Replace(s.Key, "services", "resources", 1), ha.Some(sids, cmdline.MaxListed)
	}
	if slices.Contains(hacfg.PolicyDurations, s.Key) {
		s.Value += " s"
	}
	return s.String()
}

// row returns the row for programs. A property has the form in which "policy set" takes it.
func (l listedPolicy) row(digest string) cmdline.Row {
	served := make([]string, len(l.served))
	for i, sid := range l.served {
		served[i] = string(sid)
	}
	row := cmdline.Row{"policy": l.ID, "type": string(l.Type), "state": l.state, "applies-to": served, "notes": l.notes, "digest": digest}
	for _, s := range slices.Concat(l.Scope(), l.Settings()) {
		row[s.Key] = s.Value
		if hacfg.PolicySchema(l.Type).Property(s.Key).Type != cfgparse.String {
			row[s.Key], _ = strconv.Atoi(s.Value) // it was a number
		}
	}
	if services, listed := row["services"]; listed {
		row["resources"] = services // as a rule has it
	}
	row["enabled"] = 1
	if l.Disabled {
		row["disable"], row["enabled"] = 1, 0
	}
	if l.together != "" {
		row["together"] = l.together
	}
	if l.Comment != "" {
		row["comment"] = l.Comment
	}
	return row
}
