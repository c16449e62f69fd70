package hactl

import (
	"context"
	"fmt"

	"pveha/hactl/doctor"
)

// lint is the command "lint".
func lint(ctx context.Context, q *Query, _ params) error {
	facts := doctor.Gather(ctx, q.sources())
	if len(facts.Unread) > 0 {
		return facts.Unread[0].Err
	}
	findings := facts.Run(doctor.Lint)
	for _, f := range findings {
		fmt.Fprintln(q.Stdio.Out, f)
	}
	if len(findings) > 0 {
		fmt.Fprintf(q.Stdio.Err, "%d problems\n", len(findings))
		return &exitError{exitProblem}
	}
	return nil
}
