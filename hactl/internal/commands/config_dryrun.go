package commands

import (
	"context"
	"slices"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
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
		change, changes := c.Action.(cli.Writer)
		if !changes {
			continue
		}
		commands[i].Options = slices.Concat(c.Options, dryRunOptions)
		commands[i].Action = cli.Writer(func(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
			settings := p.Without("dry-run")
			if !p.Flag("dry-run") {
				return change(ctx, e, settings)
			}
			report, err := runDry(ctx, e.Query, change, settings)
			if err != nil {
				return err
			}
			return printPrediction(e.Query, report, p)
		})
	}
	return commands
}

// runDry makes a change in a draft, with all its checks, and predicts what follows.
func runDry(ctx context.Context, q *cli.Query, change cli.Writer, p cmdline.Params) (*whatif.Report, error) {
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
	predictor, err := q.Predictor(ctx)
	if err != nil {
		return nil, err
	}
	return predictor.Change(c)
}
