package commands

import (
	"context"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/whatif"
)

// addAndWarn is [addResource], and on a terminal also warns of the problems that --dry-run would show. Programs, such
// as qm, get the silence and the speed of the Perl command.
func addAndWarn(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if e.Stdio.Terminal == nil || e.IsDraft() {
		return addResource(ctx, e, p)
	}
	var warnings []string
	if report, err := runDry(ctx, muted(e.Query), addResource, p); err == nil { // the change needs no prediction
		warnings = whatif.Summarize(report.Problems, whatif.Kind.Fatal)
	}
	if err := addResource(ctx, e, p); err != nil {
		return err
	}
	for _, text := range warnings {
		warn(e.Query, text)
	}
	return nil
}
