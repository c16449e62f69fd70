package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/internal/inert"
	"pveha/internal/version"
)

const name = "pve-ha-etcd"

// memberOptions are the settings that restore takes, and nodeOptions those of init and join.
var memberOptions = []cmdline.Option{
	text("address", "<IP>", "The address of this node. It must never change. By default its only one, or the one from which it reaches the node of the token."),
	text("client-port", "<port>", "Where the member serves the nodes: 2379."),
	text("peer-port", "<port>", "Where the member serves other members: 2380."),
	text("join-port", "<port>", "Where the member takes tokens: 2382."),
	text("quota", "<size>", "The size at which the database of the member is full: 256MiB."),
}

var nodeOptions = append(slices.Clone(memberOptions),
	text("endpoints", "<URL,...>", "Use this existing etcd, and run no member. Name all its members."),
	file("cacert", "The certificate that has signed those of the existing etcd."),
	file("cert", "The certificate of this node for the existing etcd."),
	file("key", "Its key."),
	text("prefix", "<word/>", "What all keys in the existing etcd begin with: /pveha/."),
)

func flag(name, help string) cmdline.Option {
	return cmdline.Option{Name: name, Kind: cmdline.Boolean, Help: help}
}

var yes = flag("yes", "Do not ask. You state that the old machines are off.")

func backupFile(help string) cmdline.Option {
	o := file("file", help)
	o.Required = true
	return o
}

func text(name, kind, help string) cmdline.Option {
	return cmdline.Option{Name: name, Kind: cmdline.String, TypeText: kind, Help: help}
}

func file(name, help string) cmdline.Option {
	return cmdline.Option{Name: name, Kind: cmdline.String, TypeText: "<file>", Help: help, Path: true}
}

var fileArgument = []cmdline.Option{{Name: "file", Kind: cmdline.String, Required: true, Complete: "file", Help: "Its name, as ls prints it."}}

type action func(m *Machine, ctx context.Context, p cmdline.Params) error

type command struct {
	cmdline.Command
	run       action
	exclusive bool // it must not run concurrently with other exclusive commands
}

var commands = []command{
	{cmdline.Command{
		Words: "init", Help: "Create a cluster with this machine as its first node. It enables and starts the systemd units.",
		Options: append([]cmdline.Option{text("name", "<name>", "The name of the cluster: ha.")}, nodeOptions...),
	}, (*Machine).init, true},
	{cmdline.Command{
		Words: "token", Help: "Print a token with which one machine can join. It is valid for 30 minutes and gives full access to the cluster.",
	}, (*Machine).token, false},
	{cmdline.Command{
		Words: "join", Help: "Make this machine a node of a cluster. It enables and starts the units, and can be repeated if it fails.", Args: []string{"token"},
		Options: append([]cmdline.Option{
			text("token", "<word>", "What 'token' has printed on a node, or - to read that from the standard input. Not with --endpoints."),
			flag("witness", "Only vote: run no service, and do not get the key of the cluster."),
		}, nodeOptions...),
	}, (*Machine).join, true},
	{cmdline.Command{
		Words: "leave", Args: []string{"node"},
		Help: "Take this node, or a dead one, out of the cluster. It is refused while the node owns a service, or the others need it for their quorum. " +
			"This node stops its daemons, and erases its keys and its database.",
		Options: []cmdline.Option{text("node", "<name>", "Another node, which is offline.")},
	}, (*Machine).leave, true},
	{cmdline.Command{
		Words: "backup", Args: []string{"file"}, Help: "Write all files of the cluster to an archive. The archive contains no keys, but it does contain the passwords of fence devices.",
		Options: []cmdline.Option{
			backupFile("It is replaced. - is the standard output."), flag("local", "Read the database of this machine, which needs no quorum and may be old."),
		},
	}, (*Machine).backup, false},
	{cmdline.Command{
		Words: "restore", Args: []string{"file"},
		Help: "Recreate the cluster from a backup. Run it on one machine, and join the others. All old machines have to be off, or" +
			" services run twice.",
		Options: append([]cmdline.Option{backupFile("What 'backup' has written. - is the standard input, and needs --yes."), yes}, memberOptions...),
	}, repairing((*repair).restore), true},
	{cmdline.Command{
		Words: "recover", Options: []cmdline.Option{yes},
		Help: "Continue with this node alone after the permanent loss of the majority. All other machines must be powered off, or" +
			" services will run twice. They have to join again afterwards.",
	}, repairing((*repair).recover), true},
	{cmdline.Command{Words: "status", Help: "Show the nodes, the members of etcd and the size of the database."}, (*Machine).status, false},
	{cmdline.Command{Words: "ls", Help: "List the files of the cluster."}, (*Machine).ls, false},
	{cmdline.Command{Words: "cat", Help: "Print a file of the cluster.", Args: []string{"file"}, Options: fileArgument}, (*Machine).cat, false},
	{cmdline.Command{
		Words: "put", Args: []string{"file"},
		Options: append(slices.Clone(fileArgument), flag("merge", "Keep the settings that the input does not name. Not for ha/fence.cfg.")),
		Help: "Replace a file of the cluster with the standard input. Only datacenter.cfg, ha/fence.cfg and ha/fence-options.cfg" +
			" are accepted, and only if every line is valid. Each removed or changed setting is reported.",
	}, (*Machine).put, false},
	{cmdline.Command{Words: "member", Help: "Run the etcd member, for pve-ha-member.service."}, (*Machine).member, false},
	{cmdline.Command{Words: "attend", Help: "Keep this node online, for pve-ha-node.service."}, (*Machine).attend, false},
}

// Program describes the commands. All are marked as new, so that none can be abbreviated.
func Program() *cmdline.Program {
	p := &cmdline.Program{Name: name}
	for _, c := range commands {
		c.New = true
		p.Commands = append(p.Commands, c.Command)
	}
	return p
}

func overview() string {
	out := "USAGE: " + name + " <command> [options]\n\n"
	for _, c := range commands {
		first, _, _ := strings.Cut(c.Help, ". ")
		out += fmt.Sprintf("  %-7s %s\n", c.Words, strings.TrimSuffix(first, "."))
	}
	return out + "\n'" + name + " help <command>' has details. Services are managed with ha-manager.\n"
}

// Exit codes.
const (
	exitFailure = 1
	exitUsage   = 2
)

// Run runs the command that the arguments name, and returns its exit code.
func (m Machine) Run(ctx context.Context, args []string) int {
	problems := inert.NewWriter(m.Err, inert.Rule{})
	defer problems.Flush()
	m.Err = problems
	if m.Terminal {
		out := inert.NewWriter(m.Out, inert.Rule{})
		defer out.Flush()
		m.Out = out
	}
	program := Program()
	isHelp := func(arg string) bool { return arg == "--help" || arg == "-h" }
	switch {
	case version.Answer(name, args, m.Out):
		return 0
	case len(args) == 0:
		fmt.Fprint(m.Err, overview())
		return exitUsage
	case args[0] == "bashcomplete":
		program.Complete(cmdline.Stdio{Out: m.Out, Getenv: m.Getenv}, args[1:], func(string) []string { return writableFiles() })
		return 0
	case args[0] == "help" || slices.ContainsFunc(args, isHelp):
		help := overview()
		if match := program.Match(slices.DeleteFunc(slices.Clone(args), func(a string) bool { return a == "help" || isHelp(a) })); match.Command != nil {
			help = program.Help(match, true)
		}
		fmt.Fprint(m.Out, help)
		return 0
	}
	i := slices.IndexFunc(commands, func(c command) bool { return c.Words == args[0] })
	if i < 0 {
		fmt.Fprintf(m.Err, "%s: there is no command '%s'\n%s", name, args[0], overview())
		return exitUsage
	}
	err := m.run(ctx, &commands[i], args[1:])
	var misuse *cmdline.UsageError
	switch {
	case errors.As(err, &misuse):
		fmt.Fprintf(m.Err, "%s: %s%s", name, strings.TrimPrefix(misuse.Error(), "400 "), program.Help(program.Match(args), false))
		return exitUsage
	case err != nil:
		fmt.Fprintf(m.Err, "%s: %v\n", name, err)
		return exitFailure
	}
	return 0
}

func (m *Machine) run(ctx context.Context, c *command, args []string) error {
	args = slices.Clone(args)
	for i, arg := range args { // otherwise the parser would take the token or the file behind a flag for its value
		if o := c.Option(strings.TrimPrefix(arg, "--")); o != nil && o.Kind == cmdline.Boolean && arg != o.Name {
			args[i] += "=1"
		}
	}
	p, err := c.Parse(args, cmdline.Stdio{Getenv: m.Getenv}.Charset(), func(text string) { fmt.Fprintln(m.Err, strings.TrimSpace(text)) })
	if err != nil {
		return err
	}
	if !m.Root {
		return errors.New("only root can do this")
	}
	if c.exclusive {
		unlock, err := m.lock()
		if err != nil {
			return err
		}
		defer unlock()
	}
	return c.run(m, ctx, p)
}
