package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/report"
	"pveha/internal/errno"
	"pveha/internal/inert"
	"pveha/internal/when"
)

// reportCommand describes "report".
var reportCommand = cmdline.Command{
	Words: "report", Family: cli.FamilyOwn, New: true, Standalone: true, Action: cli.Reader(runReport), Args: []string{"file"},
	Brief: "one file for a bug report",
	Help: "Collect the history of the cluster, and this node's findings, status, versions, journal, stack traces and HA configuration" +
		" into a tar.gz archive. It leaves out passwords and comments, but names hosts, addresses, {guests} and users. It works without quorum" +
		"{ or pmxcfs|}, and names the parts that it could not collect.",
	Options: []cmdline.Option{
		{
			Name: "file", Kind: cmdline.String, TypeText: "<file>", Path: true, Required: true,
			Help: "The archive, which must not exist yet; '-' is the standard output. If the disk is full, write it to /run.",
		},
		{Name: "since", Kind: cmdline.String, TypeText: "<time>", Help: "Begin the journal at this time, given as for 'history'. The default is 3h."},
	},
}

func runReport(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	stretch, err := when.ParseStretch(cmp.Or(p.Get("since"), "3h"), "", q.Clock.Now())
	name := p.Get("file")
	switch {
	case err != nil:
		return cmdline.Misuse(err.Error())
	case q.Report == nil:
		return errors.New("not possible here: this is no node")
	case name == "-" && (q.Stdio.Terminal != nil || p.Flag("json")):
		return errors.New("an archive is not for a terminal or --json: name a file")
	case name == "-":
		return writeReport(ctx, q, q.Stdio.Raw(), stretch.Since)
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("cannot write %s: %s", inert.Line(name), errno.Text(err))
	}
	if err := errors.Join(writeReport(ctx, q, file, stretch.Since), file.Close()); err != nil {
		_ = os.Remove(name) // the original error is the one to report
		return fmt.Errorf("cannot write %s: %s", inert.Line(name), errno.Text(err))
	}
	return q.Narrated(func() error {
		_, err := fmt.Fprintln(q.Stdio.Out, "wrote", inert.Line(name))
		return err
	})
}

func writeReport(ctx context.Context, q *cli.Query, out io.Writer, since time.Time) error {
	unreachable := q.Reach(ctx)
	parts := q.Report.Collect(ctx, since, func(ctx context.Context, name string) ([]byte, error) {
		if unreachable != nil {
			return nil, unreachable
		}
		return q.Read(ctx, name)
	})
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	for _, part := range parts {
		if part.Err != nil {
			fmt.Fprintln(q.Stdio.Err, part.Failure())
			q.Answer.AddWarning(part.Failure())
		}
	}
	return report.Write(out, parts, q.Clock.Now())
}
