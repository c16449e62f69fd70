// Package commands implements the subcommands of ha-manager. The files are named after the command
// that they belong to, and [All] lists the commands.
//
// The action of a command is a [cli.Reader], whose environment cannot write, or a [cli.Writer].
package commands

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
)

// All returns the table of all commands.
func All() []cmdline.Command {
	return uniform(slices.Concat(
		configCommands,
		withRequestDryRun(slices.Clone(crmCommands)),
		[]cmdline.Command{statusCommand, explainCommand, historyCommand, doctorCommand, reportCommand, metricsCommand, simulateCommand, shutdownCommand, startCommand},
		drainCommands,
		fenceCommands,
		fenceDeviceCommands,
		fenceAgentCommands,
		fenceOptionCommands(),
		[]cmdline.Command{lintCommand, helpCommand},
		policyCommands(),
		riskCommands,
	))
}

// uniform adds the behaviour that all commands share. Every command with output gets --json and
// --output-format. A Perl command that changes something has output only with --dry-run or --wait.
func uniform(commands []cmdline.Command) []cmdline.Command {
	for i, c := range commands {
		if c.New {
			anyCase(c)
		}
		switch _, reads := c.Action.(cli.Reader); {
		case reads || c.New:
			commands[i] = c.WithFormats("")
		case c.Option("wait") != nil && c.Option("dry-run") != nil:
			commands[i] = c.WithFormatsAfter("wait", "dry-run")
		case c.Option("dry-run") != nil:
			commands[i] = c.WithFormats("dry-run")
		case c.Option("wait") != nil:
			commands[i] = c.WithFormats("wait")
		}
	}
	return commands
}

// anyCase lets a command take the type of a resource in capitals, as the web interface shows it. The Perl
// commands refuse that.
func anyCase(c cmdline.Command) {
	lists := [][]cmdline.Option{c.Options}
	for _, v := range c.ByType {
		lists = append(lists, v.Options)
	}
	for _, options := range lists {
		for i, o := range options {
			if o.Complete == cli.CompleteSID || o.Complete == cli.CompleteSubject {
				options[i].Normal = func(sid string) (string, error) { return hacfg.LowerType(sid), nil }
			}
		}
	}
}

var helpCommand = cmdline.Command{
	Words: "help", Family: cli.FamilyHelp, Help: "Get help about specified command.", Args: []string{cmdline.ExtraArgs}, Standalone: true,
	Options: []cmdline.Option{
		{
			Name: cmdline.ExtraArgs, Kind: cmdline.Array, Help: "Shows help for a specific command",
			Complete: cmdline.CompleteCommand,
		},
		cli.BoolOption("verbose", "Verbose output format.", ""),
	},
}
