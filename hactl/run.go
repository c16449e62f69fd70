package hactl

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"pveha/hactl/chronicle"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/internal/errno"
)

// Run executes a call and returns its exit status. args does not include the name of
// the program. Run returns soon after ctx has ended.
func Run(ctx context.Context, env Env, stdio Stdio, args []string) int {
	stdio, end := stdio.Inert(program.Read(args))
	defer end()
	if isCheck(args) {
		return runCheck(ctx, env, stdio, args)
	}
	return runCall(ctx, env, stdio, args)
}

func runCall(ctx context.Context, env Env, stdio Stdio, args []string) int {
	q := &Query{
		Clock: env.Clock, Host: env.Host, Cluster: readOnly{env.Cluster}, Watcher: env.Watcher, Snapshot: env.Snapshot,
		Agents: env.Agents, Watchdog: env.Watchdog, Machine: env.Machine, History: env.History, Exporter: env.Exporter,
		Stdio: stdio, warned: map[string]bool{},
	}
	err := q.run(ctx, &Edit{Query: q, Editor: env.Editor, Units: env.Units, Record: env.Record}, args)
	var exit *exitError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &exit):
		return exit.status
	}
	fmt.Fprint(stdio.Err, errorText(err))
	return exitFailed
}

// Query is the environment of a command that only reads.
type Query struct {
	Clock    Clock
	Host     Host
	Cluster  Cluster
	Watcher  Watcher
	Agents   Agents
	Watchdog Watchdog
	Snapshot func(ctx context.Context) (Snapshot, error)
	Machine  func(ctx context.Context) *doctor.Machine
	History  *chronicle.Machine
	Exporter Exporter
	Stdio    Stdio

	warned map[string]bool // files whose problems have been printed
}

// readOnly hides all other methods of the file system.
type readOnly struct{ Cluster }

// Edit is the environment of a command that changes files.
type Edit struct {
	*Query
	Editor Editor
	Units  Units // nil in a dry run
	Record func(line, user string)
}

// run executes a call. Run prints its error.
func (q *Query) run(ctx context.Context, edit *Edit, args []string) error {
	m := program.Match(args)
	if m.First == "" || m.First == "0" {
		return q.misused("no command specified", nil)
	}
	if m.Command == nil && m.First == "verifyapi" {
		return nil // tests verify the table
	}
	call := program.Read(args)
	if call.Standalone {
		if !q.Host.IsRoot() {
			return errNotRoot
		}
		return q.execute(ctx, edit, m)
	}
	// What is wrong with pmxcfs and the user comes before any error about arguments.
	access := q.Cluster.Access(ctx)
	switch {
	case access != nil && call.New != "":
		return withNextStep(access)
	case errors.Is(access, ErrUnreachable):
		return ipcError(access)
	case !q.Host.IsRoot():
		return errNotRoot
	}
	if m.Command == nil && m.First == "bashcomplete" {
		program.Complete(q.Stdio, args[1:], func(kind string) []string { return q.complete(ctx, kind) })
		return nil
	}
	if m.Group {
		return q.misused("incomplete command '"+m.Shown+"'", &m)
	}
	if access != nil {
		return access
	}
	if m.Command == nil {
		return q.misused("unknown command '"+m.Shown+"'", nil)
	}
	return q.execute(ctx, edit, m)
}

var errNotRoot = errors.New("please run as root")

// reach returns nil if pmxcfs can be read, and otherwise one line that says so, with the next step.
// Only a standalone command has to ask: no other is run without pmxcfs.
func (q *Query) reach(ctx context.Context) error { return withNextStep(q.Cluster.Access(ctx)) }

// withNextStep words a result of [Cluster.Access] for calls that the Perl command does not have.
func withNextStep(err error) error {
	if err == nil || errors.As(err, &storeError{}) {
		return err
	}
	return fmt.Errorf("%w; see 'systemctl status pve-cluster'", downError{err})
}

// downError is an error of [Cluster.Access] in few words.
type downError struct{ cause error }

func (e downError) Unwrap() error { return e.cause }

func (e downError) Error() string {
	if errors.Is(e.cause, ErrNotMounted) {
		return "pmxcfs is not mounted on /etc/pve"
	}
	return "pmxcfs does not answer"
}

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
func (q *Query) misused(problem string, m *cmdline.Match) error {
	fmt.Fprint(q.Stdio.Err, program.Usage(problem, m))
	return &exitError{exitFailed}
}

func (q *Query) execute(ctx context.Context, edit *Edit, m cmdline.Match) error {
	warn := func(text string) { fmt.Fprintln(q.Stdio.Err, text) }
	p, err := m.Command.Parse(m.Args, q.Stdio.Charset(), warn)
	if err == nil {
		switch action := m.Command.Action.(type) {
		case reader:
			err = action(ctx, q, p)
		case writer:
			err = action(ctx, edit, p)
		default:
			err = q.showHelp(p)
		}
	}
	var usage *cmdline.UsageError
	if errors.As(err, &usage) {
		fmt.Fprint(q.Stdio.Err, usage.Error(), m.Command.Synopsis(m.Shown, m.Command.New))
		return &exitError{exitFailed}
	}
	return err
}

// showHelp is the command "help".
func (q *Query) showHelp(p params) error {
	if len(p.Extra) == 1 && p.Extra[0] == "new" {
		fmt.Fprint(q.Stdio.Out, "What the Perl command does not have. It is written out in full, never shortened.\n\n", program.NewHelp())
		return nil
	}
	m := program.Match(p.Extra)
	if m.Command == nil && !m.Group {
		return q.misused("unknown command '"+m.First+"'", nil)
	}
	fmt.Fprintln(q.Stdio.Out, program.Help(m, p.Get("verbose") != "0"))
	if q.Stdio.Terminal != nil {
		fmt.Fprintln(q.Stdio.Out, "There is more that the Perl command does not have: see '"+exeName+" help new'.")
	}
	return nil
}
