package commands

import (
	"cmp"
	"fmt"
	"io"
	"os"

	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
)

// printProtection prints the answer with which "doctor" begins. Scripts take each line of the standard output for a
// finding, so without a terminal it goes to the standard error.
func printProtection(q *cli.Query, p *doctor.Protection) {
	if isDiscarded(q.Stdio.Raw()) { // cron would send a mail about a healthy cluster
		return
	}
	out := q.Stdio.Out
	if q.Stdio.Terminal == nil {
		out = q.Stdio.Err
	}
	columns := cmp.Or(q.Columns(), cmdline.Columns)
	fmt.Fprint(out, cmdline.Fill("", "    ", p.Headline(), columns))
	for _, line := range p.Details() {
		fmt.Fprint(out, cmdline.Fill("  ", "    ", line, columns))
	}
	fmt.Fprintln(out)
}

// isDiscarded reports whether an output is /dev/null.
func isDiscarded(out io.Writer) bool {
	file, isFile := out.(*os.File)
	if !isFile {
		return false
	}
	target, err := file.Stat()
	if err != nil {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err == nil && os.SameFile(target, null)
}
