package commands

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/platform"
)

// planText formats a plan for display.
func planText(plan *drain.Plan, options record.Options, dryRun bool) string {
	var p cmdline.Page
	for i, turn := range plan.Nodes {
		if i > 0 {
			p.WriteString("\n")
		}
		addTurn(&p, turn)
	}
	addPackages(&p, plannedUpdates(plan))
	p.WriteString("\n")
	if len(plan.Offline) > 0 {
		p.Say("Offline, and so left out: %s.", strings.Join(plan.Offline, ", "))
	}
	hasUnchecked := slices.ContainsFunc(plan.Nodes, func(turn drain.NodePlan) bool { return turn.Unchecked != nil })
	if hasUnchecked && len(plan.Nodes) > 1 && !options.Step {
		p.Say("--step is recommended: it halts after each node, so that you can check what is listed as not checked.")
	}
	switch {
	case !plan.Possible:
		p.Say("Nothing was changed.")
		addWaysOut(&p, plan, options)
	case dryRun:
		p.Say("Nothing blocks this plan. Nothing was changed.")
	}
	return p.String()
}

func addTurn(p *cmdline.Page, turn drain.NodePlan) {
	switch {
	case turn.LeftAlone:
		p.Say("Plan for %s: it is left alone, because it has no updates and needs no reboot.", turn.Node)
	case len(turn.Guests) > 0:
		p.Say("Plan for %s:", turn.Node)
	case turn.Names == nil:
		p.Say("Plan for %s: nothing to move is known.", turn.Node)
	default:
		p.Say("%s", platform.Sprintf("Plan for %s: no {guest} runs there.", turn.Node))
	}
	rows := [][]string{{"guest", "in HA", "to", "how"}}
	hasNames := slices.ContainsFunc(turn.Guests, func(d whatif.Departure) bool { return turn.Names[d.SID] != "" })
	if hasNames {
		rows[0] = append(rows[0], "name")
	}
	for _, d := range turn.Guests {
		target, how := d.Target, wayTexts[d.Way]
		if len(d.Copies) > 0 {
			how += ", with a copy of its disks"
		}
		if d.Blocked != "" {
			target, how = "", "blocked"
		}
		row := []string{string(d.SID), map[bool]string{true: "yes", false: "no"}[d.Managed], cmp.Or(target, "-"), how}
		if hasNames {
			row = append(row, turn.Names[d.SID])
		}
		rows = append(rows, row)
	}
	p.Columns(rows)
	p.List("Blocked", turn.Blockers)
	var accepted []string
	for _, o := range turn.Accepted {
		accepted = append(accepted, o.Text+" ("+o.Name+")")
	}
	p.List("Accepted", accepted)
	p.List("Waits for", turn.Waits)
	p.List("Not checked", turn.Unchecked)
	notes := slices.Clone(turn.Risks)
	if len(turn.StartAtBoot) > 0 {
		notes = append(notes, snapshot.SomeOf(turn.StartAtBoot)+": stopped now, but the setting onboot starts it at the next boot")
	}
	if !turn.Ceph.Empty() {
		notes = append(notes, "these Ceph daemons stop with the node: "+strings.Join(turn.Ceph.Names(), ", "))
	}
	p.List("Notes", notes)
}

var wayTexts = map[whatif.Way]string{whatif.Live: "live", whatif.Restart: "with a restart", whatif.Stop: "shut down until the node returns"}

// addWaysOut names the options that would unblock a plan. For each guest, the one with the least downtime comes first.
func addWaysOut(p *cmdline.Page, plan *drain.Plan, options record.Options) {
	var copies, restarts, stops, names []string
	for _, turn := range plan.Nodes {
		for _, d := range turn.Guests {
			switch {
			case d.Blocked == "" || d.Way == whatif.Stop:
			case d.NeedsRestart:
				restarts = append(restarts, d.SID.Name())
			case len(d.Copies) > 0 && !options.CopyDisks:
				copies = append(copies, d.SID.Name())
			default:
				stops = append(stops, d.SID.Name())
			}
		}
		for _, o := range turn.Acceptable {
			names = append(names, o.Name)
		}
	}
	suggest := func(format string, values []string) {
		if values != nil {
			p.Item("- ", fmt.Sprintf(format, strings.Join(values, ",")))
		}
	}
	suggest(platform.Text("With --with-local-disks, local disks are copied. With '--stop %s', their {guests} are shut down instead."), copies)
	suggest(platform.Text("With '--restart %s', these {guests} are shut down, moved and started."), restarts)
	suggest(platform.Text("With '--stop %s', these {guests} are shut down until their node returns."), stops)
	suggest("With '--accept %s', you overrule these estimates at your own risk.", slices.Compact(slices.Sorted(slices.Values(names))))
}
