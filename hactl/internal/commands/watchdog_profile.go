package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/internal/cli"
	"pveha/hactl/profile"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node/resetlog/gaps"
	"pveha/watchdogmux/wdconfig"
)

// watchdogProfileCommand describes "watchdog profile".
var watchdogProfileCommand = cmdline.Command{
	Words: "watchdog profile", Family: cli.FamilyOwn, New: true, Action: cli.Writer(watchdogProfile), Args: []string{"profile"},
	Brief: "choose between a fast failover and long timeouts",
	Help: "Choose the watchdog timeouts of the whole cluster. 'fast' halves the failover time, but a node is reset after a shorter outage." +
		" The command shows both times before and after, and whether the profile would have reset each node. It stores the profile unless" +
		" something speaks against it, and offers the rolling reboot that applies it. Without a profile, it shows the present state." +
		" Exit status 1 means that an objection is not accepted.",
	Options: []cmdline.Option{
		{Name: "profile", Kind: cmdline.String, Enum: []string{wdconfig.FastProfile, wdconfig.DefaultProfile}, Help: "The profile."},
		{
			Name: "accept", Kind: cmdline.String, TypeText: "<name>{,<name>}*", List: true, Check: profile.CheckObjectionName,
			Help: "Overrule objections, such as 'observation:node2', or all of a kind, such as 'observation'. The history records that.",
		},
		{Name: "dry-run", Kind: cmdline.Boolean, Help: "Change nothing, but show the times and the objections."},
	},
}

// ProfileReport is the output of "watchdog profile --json".
type ProfileReport struct {
	profile.Plan
	// Stored is the profile of the cluster after the call, or "" if its file is not understood.
	Stored string `json:"stored"`
	// Reboot lists the nodes that get the profile of the plan at their next boot.
	Reboot []string `json:"reboot"`
}

func watchdogProfile(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	cluster, err := readProfileCluster(ctx, e.Query, p.Has("profile"))
	if err != nil {
		return err
	}
	r := ProfileReport{Plan: cluster.Plan(cmp.Or(p.Get("profile"), cluster.Stored)), Stored: cluster.Stored}
	r.Accept(cfgparse.SplitList(p.Get("accept")))
	r.Reboot = r.In(profile.Pending)
	blocking := r.Names(false)
	stores := p.Has("profile") && !p.Flag("dry-run") && len(blocking) == 0
	if stores {
		if err := storeProfile(ctx, e, r.Plan); err != nil {
			return err
		}
		r.Stored = r.Profile
	}
	if err := e.Print(r, r.text(e.Stdio.TableOptions(p))); err != nil {
		return err
	}
	if len(blocking) > 0 {
		fmt.Fprintf(e.Stdio.Err, "Nothing was changed. To choose the profile nevertheless, repeat this with '--accept %s'.\n",
			strings.Join(slices.Concat(r.Names(true), blocking), ","))
		return cli.ExitError(cli.ExitProblem)
	}
	if len(r.Reboot) == 0 || r.Stored != r.Profile || p.Format() != cmdline.Text {
		return nil
	}
	nodes, _ := drain.Order(cluster.Snapshot, r.Reboot)
	canBegin := cluster.Drain == nil && len(r.In(profile.Unknown)) == 0
	return offerReboot(ctx, e, p, nodes, stores && canBegin)
}

// readProfileCluster fails for a file that is not understood, unless the call replaces it.
func readProfileCluster(ctx context.Context, q *cli.Query, replaces bool) (c profile.Cluster, err error) {
	if err := q.RequireQuorum(ctx); err != nil {
		return c, err
	}
	if c.Snapshot, err = q.Snapshot(ctx); err != nil {
		return c, err
	}
	fencing, err := readFenceConfig(ctx, q)
	if _, unusable := errors.AsType[*hacfg.FenceError](err); err != nil && !unusable {
		return c, err
	}
	c.Fencing = c.FenceDevices.Reliable(fencing)
	data, err := q.Read(ctx, store.WatchdogProfileFile)
	if err != nil {
		return c, err
	}
	if c.Stored, err = wdconfig.ParseProfile(data); err != nil && !replaces {
		return c, fmt.Errorf("%s:1: %w", snapshot.Path(store.WatchdogProfileFile), err)
	}
	return c, nil
}

// storeProfile writes the file, and records that with the accepted objections. It leaves a file alone that has the profile.
func storeProfile(ctx context.Context, e *cli.Edit, plan profile.Plan) error {
	if err := e.Begin(ctx); err != nil {
		return err
	}
	return e.Locked(ctx, "", func(ctx context.Context) error {
		text := plan.Profile + "\n"
		if old, err := e.Read(ctx, store.WatchdogProfileFile); err != nil || string(old) == text {
			return err
		}
		if err := e.Editor.Write(ctx, store.WatchdogProfileFile, []byte(text)); err != nil {
			return err
		}
		change := history.Config{File: store.WatchdogProfileFile, Set: map[string]string{"profile": plan.Profile}}
		if accepted := plan.Names(true); accepted != nil {
			change.Set["accepted"] = strings.Join(accepted, ",")
		}
		e.RecordChange(change)
		return nil
	})
}

// offerReboot names the command that applies the profile. If it may ask, an administrator at a terminal can begin it at once.
func offerReboot(ctx context.Context, e *cli.Edit, p cmdline.Params, nodes []string, mayAsk bool) error {
	fmt.Fprintf(e.Stdio.Out, "\nThe profile applies from the next boot on. A rolling reboot interrupts no VM that can migrate:\n\n"+
		"    ha-manager cluster reboot --nodes %s\n", strings.Join(nodes, ","))
	if !mayAsk || e.Stdio.Terminal == nil {
		return nil
	}
	fmt.Fprintln(e.Stdio.Out)
	if isWanted := e.Stdio.Confirm(ctx, "Run that now?") == nil; isWanted {
		return rebootNodes(ctx, e, p, nodes)
	}
	fmt.Fprintln(e.Stdio.Out, "That was not 'yes': the profile is stored, and no node is rebooted.")
	return nil
}

// rebootNodes is "cluster reboot --nodes" without further options.
func rebootNodes(ctx context.Context, e *cli.Edit, p cmdline.Params, nodes []string) error {
	return withDrainer(e, p.OnlyFormat(), func(d *drainer) error {
		s, err := d.look(ctx)
		if err != nil {
			return err
		}
		if s.Drain != nil {
			return busyError(s)
		}
		return d.beginReboot(ctx, s, nodes)
	})
}

var (
	forecastWords = map[gaps.Verdict]string{gaps.No: "no reset", gaps.Possibly: "might reset", gaps.Yes: "would reset", gaps.Unknown: "none"}
	stateWords    = map[profile.State]string{
		profile.Applied: "in use", profile.Pending: "at next boot", profile.Unable: "cannot follow", profile.Unknown: "unknown",
	}
)

func (r *ProfileReport) text(o cmdline.TableOptions) string {
	var rows []cmdline.Row
	var notes, objections []string
	for _, n := range r.Nodes {
		rows = append(rows, profileRow(n))
		if n.Overrides != nil {
			notes = append(notes, fmt.Sprintf("%s has its own settings in %s, which take precedence: %s", n.Node, wdconfig.File, strings.Join(n.Overrides, " ")))
		}
		isObjection := slices.ContainsFunc(r.Objections, func(o profile.Objection) bool { return strings.HasSuffix(o.Name, ":"+n.Node) })
		if n.Why != "" && !isObjection {
			notes = append(notes, n.Node+": "+n.Why)
		}
	}
	for _, objection := range r.Objections {
		label := objection.Name
		if objection.Accepted {
			label += ", accepted"
		}
		objections = append(objections, fmt.Sprintf("%s (%s)", objection.Text, label))
	}
	var b strings.Builder
	if r.Stored == r.Profile {
		fmt.Fprintf(&b, "The cluster's watchdog profile is '%s'.\n", r.Stored)
	} else {
		fmt.Fprintf(&b, "The watchdog profile '%s' would change these times:\n", r.Profile)
	}
	b.WriteString(cmdline.Table([]string{"node", "failover", "outage survived", "forecast", "profile"}, rows, o))
	cmdline.Section(&b, "Legend", []string{
		"failover: from the failure of the node until the recovery of its resources begins",
		"outage survived: the watchdog resets the node if its network or its system disk is away for longer",
		"forecast: what the fast profile would have done in the time for which the node was observed",
	}, o.Width)
	cmdline.Section(&b, "Notes", notes, o.Width)
	cmdline.Section(&b, "Objections", objections, o.Width)
	return b.String()
}

func profileRow(n profile.Node) cmdline.Row {
	row := cmdline.Row{"node": n.Node, "failover": "-", "outage survived": "-", "forecast": forecastWords[n.Forecast], "profile": stateWords[n.State]}
	if n.Observed > 0 {
		row["forecast"] = forecastWords[n.Forecast] + "\n" + ha.Span(n.Observed) + " observed"
	}
	if n.State == profile.Applied && n.Overrides != nil {
		row["profile"] = "own settings"
	}
	if n.Before == nil {
		return row
	}
	failover := secondsChange(n.Before.Failover, n.After.Failover)
	if n.After.Fallback != n.After.Failover {
		failover += "\n" + fallbackColumn + ":\n" + secondsChange(n.Before.Fallback, n.After.Fallback)
	}
	row["failover"] = failover
	row["outage survived"] = secondsChange(n.Before.Survived, n.After.Survived)
	return row
}

func secondsChange(before, after ha.Seconds) string {
	if before == after {
		return secondsOrManual(after)
	}
	return secondsOrManual(before) + " -> " + secondsOrManual(after)
}
