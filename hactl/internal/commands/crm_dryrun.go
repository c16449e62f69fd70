package commands

import (
	"context"
	"errors"
	"io"
	"slices"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
)

// withRequestDryRun gives the option --dry-run to the requests that name a node: moves and maintenance.
func withRequestDryRun(commands []cmdline.Command) []cmdline.Command {
	for i, c := range commands {
		request, writes := c.Action.(cli.Writer)
		if !writes || c.Option("node") == nil {
			continue
		}
		commands[i].Options = slices.Concat(c.Options, dryRunOptions)
		commands[i].Action = cli.Writer(func(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
			if p.Flag("dry-run") {
				return predictRequest(ctx, e.Query, request, p)
			}
			return request(ctx, e, p)
		})
	}
	return commands
}

// predictRequest queues a request in a draft, with all its checks, and prints what the master would make of it.
func predictRequest(ctx context.Context, q *cli.Query, request cli.Writer, p cmdline.Params) error {
	if err := q.RequireQuorum(ctx); err != nil {
		return err
	}
	draft := muted(q).Draft()
	if err := request(ctx, draft, p.Without("dry-run", "wait")); err != nil {
		return err
	}
	lines, err := draft.PendingCommands(ctx)
	if err != nil {
		return err
	}
	queue := parseCommands(lines)
	if len(queue) == 0 {
		return errors.New("the master would not understand the request")
	}
	command := queue[len(queue)-1]
	if command.Kind == ha.CommandEnableMaintenance {
		return simulatePlanned(ctx, q, p, command.Node)
	}
	predictor, err := q.Predictor(ctx)
	if err != nil {
		return err
	}
	report, err := predictor.Command(command)
	if err != nil {
		return err
	}
	return printPrediction(q, report, p)
}

// muted returns a query that prints nothing.
func muted(q *cli.Query) *cli.Query {
	silent := q.Quietly()
	silent.Stdio.Out = io.Discard
	return silent
}
