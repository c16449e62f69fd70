package config

import (
	"context"
	"slices"

	"pveha/hactl/cmdline"
	"pveha/hactl/simulate"
	"pveha/hactl/subcmd"
	"pveha/hactl/whatif"
)

var dryRunOptions = []cmdline.Option{
	{
		Name: "dry-run", Kind: cmdline.Boolean, New: true,
		Help: "Change nothing, but show what would move, start or stop, and what would conflict. Exit status 1 means that there would be a problem.",
	},
}

// withDryRun gives the option --dry-run to those of the commands that change something.
func withDryRun(commands []cmdline.Command) []cmdline.Command {
	for i, c := range commands {
		change, changes := c.Action.(subcmd.Writer)
		if !changes {
			continue
		}
		commands[i].Options = slices.Concat(c.Options, dryRunOptions)
		commands[i].Action = subcmd.Writer(func(ctx context.Context, e *subcmd.Edit, p cmdline.Params) error {
			settings := p.Without("dry-run")
			if !p.Flag("dry-run") {
				return change(ctx, e, settings)
			}
			report, err := try(ctx, e.Query, change, settings)
			if err != nil {
				return err
			}
			return simulate.PrintReport(e.Query, report, p)
		})
	}
	return commands
}

// try makes a change in a draft, with all its checks, and predicts what follows.
func try(ctx context.Context, q *subcmd.Query, change subcmd.Writer, p cmdline.Params) (*whatif.Report, error) {
	if err := q.RequireQuorum(ctx); err != nil {
		return nil, err
	}
	draft := q.Draft()
	if err := change(ctx, draft, p); err != nil {
		return nil, err
	}
	c, err := draft.Quietly().WholeConfig(ctx)
	if err != nil {
		return nil, err
	}
	snapshot, err := q.TakeSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	return snapshot.Change(c)
}
