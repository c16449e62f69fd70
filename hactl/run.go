package hactl

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/metrics"
	"pveha/internal/errno"
	"pveha/internal/platform"
)

// The types with which other programs run the commands in an environment of their own.
type (
	// Stdio connects a command with its caller.
	Stdio = cmdline.Stdio
	// Env is the node and the cluster, as the commands see them.
	Env = cli.Env
	// ReadEnv is the part of [Env] that cannot write.
	ReadEnv = cli.ReadEnv
	// Clock is the clock of an [Env].
	Clock = cli.Clock
	// Host describes the node and the user of an [Env].
	Host = cli.Host
	// Predictor answers "explain", "simulate" and dry runs.
	Predictor = cli.Predictor
)

// Exit statuses of [Run].
const (
	ExitOK     = cli.ExitOK
	ExitFailed = cli.ExitFailed
)

// Run executes a call and returns its exit status. args does not include the name of
// the program. Run returns soon after ctx has ended.
func Run(ctx context.Context, env Env, stdio Stdio, args []string) int {
	args = program.AsHelp(args)
	call := program.Read(args)
	stdio, end := stdio.Inert(call)
	defer end()
	if isCheck(args) {
		return runCheck(ctx, env, stdio, args)
	}
	return runCall(ctx, env, stdio, args)
}

func runCall(ctx context.Context, env Env, stdio Stdio, args []string) int {
	q := cli.NewQuery(env.ReadEnv, stdio)
	err := run(ctx, q, &cli.Edit{Query: q, Editor: env.Editor, Units: env.Units, Drain: env.Drain, Drill: env.Drill, Record: env.Record}, args)
	var exit cli.ExitError
	switch {
	case err == nil:
		return cli.ExitOK
	case errors.As(err, &exit):
		return int(exit)
	}
	fmt.Fprint(stdio.Err, cli.ErrorText(err))
	return cli.ExitFailed
}

// run executes a call. Run prints its error.
func run(ctx context.Context, q *cli.Query, edit *cli.Edit, args []string) error {
	if cmdline.AsksForOverview(args) {
		fmt.Fprint(q.Stdio.Out, program.Overview())
		return nil
	}
	m := program.Match(args)
	if m.First == "" || m.First == "0" {
		return misused(q, "no command specified", nil)
	}
	if m.Command == nil && m.First == "verifyapi" {
		return nil // tests verify the table
	}
	call := program.Read(args)
	if q.AvoidHangs != nil && onlyReads(m.Command) {
		q.AvoidHangs(ctx)
	}
	if call.Standalone || program.InNewGroup(m) {
		if !q.Host.IsRoot() {
			return errNotRoot
		}
		return execute(ctx, q, edit, m)
	}
	// What is wrong with pmxcfs and the user comes before any error about arguments.
	access := q.Cluster.Access(ctx)
	switch {
	case access != nil && call.New != "":
		return cli.WithNextStep(access)
	case errors.Is(access, cli.ErrUnreachable):
		return ipcError(access)
	case !q.Host.IsRoot():
		return errNotRoot
	}
	if m.Command == nil && m.First == "bashcomplete" {
		program.Complete(q.Stdio, args[1:], func(kind string) []string { return complete(ctx, q, kind) })
		return nil
	}
	if access != nil && !m.Group {
		return access
	}
	return execute(ctx, q, edit, m)
}

func onlyReads(c *cmdline.Command) bool {
	if c == nil {
		return false
	}
	_, isReader := c.Action.(cli.Reader)
	return isReader
}

var errNotRoot = errors.New("please run as root")

// ipcError returns the error for an unreachable pmxcfs with the text that scripts
// look for. The three numbers are the requests with which every call of the Perl
// command begins.
func ipcError(err error) error {
	var b strings.Builder
	for request := 1; request <= 3; request++ {
		fmt.Fprintf(&b, "ipcc_send_rec[%d] failed: %s\n", request, errno.Text(err))
	}
	return fmt.Errorf("%sUnable to load access control list: %s", b.String(), errno.Text(err))
}

// misused prints the problem with the words of a call, and the available commands.
func misused(q *cli.Query, problem string, m *cmdline.Match) error {
	var group cmdline.Match
	if m != nil {
		group = *m
	}
	fmt.Fprint(q.Stdio.Err, program.Usage(problem, m), program.UsageAdditions(group))
	return cli.ExitError(cli.ExitFailed)
}

// unknown is misused for words that name no command. The Perl command then lists all, whatever the group.
func unknown(q *cli.Query, words string, m cmdline.Match) error {
	if program.InNewGroup(m) {
		group := program.WithoutStray(m)
		return misused(q, "unknown command '"+m.Shown+"'", &group)
	}
	if q.Stdio.Terminal != nil { // a script gets the text of the Perl command
		fmt.Fprintf(q.Stdio.Err, "%s\nERROR: unknown command '%s'\n%s", program.Overview(), words, program.Suggestion(m.First))
		return cli.ExitError(cli.ExitFailed)
	}
	return misused(q, "unknown command '"+words+"'", nil)
}

func execute(ctx context.Context, q *cli.Query, edit *cli.Edit, m cmdline.Match) error {
	if m.Group {
		return misused(q, "incomplete command '"+m.Shown+"'", &m)
	}
	if m.Command == nil {
		return unknown(q, m.Shown, m)
	}
	warn := func(text string) { fmt.Fprintln(q.Stdio.Err, text) }
	p, err := m.Command.Parse(withRuleType(ctx, q, m), q.Stdio.Charset(), warn)
	if err == nil {
		q.Answer.Format = p.Format()
		switch action := m.Command.Action.(type) {
		case cli.Reader:
			err = action(ctx, q, p)
		case cli.Writer:
			err = q.Narrated(func() error { return action(ctx, edit, p) })
		default:
			err = showHelp(q, p)
		}
	}
	var usage *cmdline.UsageError
	if errors.As(err, &usage) {
		fmt.Fprint(q.Stdio.Err, usage.Error(), m.Command.Synopsis(m.Shown, m.Command.New), usage.Below)
		return cli.ExitError(cli.ExitFailed)
	}
	return err
}

// showHelp implements "help".
func showHelp(q *cli.Query, p cmdline.Params) error {
	if len(p.Extra) == 1 && p.Extra[0] == "new" {
		fmt.Fprint(q.Stdio.Out, platform.Text("{The Perl command lacks these commands. They are|These commands are} never abbreviated.\n\n"), program.NewHelp())
		return nil
	}
	m := program.Match(p.Extra)
	if m.Command == nil && !m.Group {
		return unknown(q, m.First, m)
	}
	verbose := p.Get("verbose") != "0"
	fmt.Fprint(q.Stdio.Out, program.Help(m, verbose), "\n", program.Additions(m, verbose))
	return nil
}

var patternCheck = regexp.MustCompile(`^--?check(=|$)`)

// isCheck reports whether a call is "status --check", or a misuse of it.
func isCheck(args []string) bool {
	if !slices.ContainsFunc(args, patternCheck.MatchString) {
		return false
	}
	call := program.Read(args)
	return call.Command != nil && call.Command.Words == "status" && (call.Unknown || call.Params.Flag("check"))
}

// runCheck keeps the conventions of a plugin whatever fails: a call that ends without a verdict is
// UNKNOWN, with the reason in its line.
func runCheck(ctx context.Context, env Env, stdio Stdio, args []string) int {
	var line, failure strings.Builder
	status := runCall(ctx, env, Stdio{Out: &line, Err: &failure, Getenv: stdio.Getenv}, args)
	if line.Len() > 0 {
		fmt.Fprint(stdio.Out, line.String())
		return status
	}
	reason, _, _ := strings.Cut(failure.String(), program.Name+" status ") // the synopsis follows a misuse
	verdict := metrics.Failed(strings.TrimPrefix(reason, "400 "))
	fmt.Fprintln(stdio.Out, verdict)
	return int(verdict.Level)
}
