package hactl

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/config"
	"pveha/hactl/crmcommand"
	"pveha/hactl/diagnose"
	"pveha/hactl/explain"
	"pveha/hactl/fencing"
	"pveha/hactl/metrics"
	"pveha/hactl/policies"
	"pveha/hactl/shutdown"
	"pveha/hactl/simulate"
	"pveha/hactl/status"
	"pveha/hactl/subcmd"
	"pveha/internal/ha"
)

// program is the table of all commands.
var program = cmdline.Program{
	Name: subcmd.Program,
	Commands: withFormats(slices.Concat(
		config.Commands, crmcommand.Commands,
		[]cmdline.Command{status.Command, explain.Command, diagnose.History, diagnose.Doctor, metrics.Command, simulate.Command, shutdown.Shutdown, shutdown.Start},
		fencing.Commands, []cmdline.Command{diagnose.Lint, helpCommand}, policies.Commands(),
	)),
	Aliases: map[string]string{
		"migrate":  "crm-command migrate",
		"relocate": "crm-command relocate",
	},
	NewMark: " (not in the Perl command)",
}

// withFormats gives --json and --output-format to each command that prints. A Perl command that changes
// something prints only with --dry-run or --wait.
func withFormats(commands []cmdline.Command) []cmdline.Command {
	for i, c := range commands {
		switch _, reads := c.Action.(subcmd.Reader); {
		case reads || c.New:
			commands[i] = c.WithFormats("")
		case c.Option("dry-run") != nil:
			commands[i] = c.WithFormats("dry-run")
		case c.Option("wait") != nil:
			commands[i] = c.WithFormats("wait")
		}
	}
	return commands
}

// BashCompletion returns the completion file for bash.
func BashCompletion() string { return program.BashCompletion() }

// ZshCompletion returns the completion file for zsh.
func ZshCompletion() string { return program.ZshCompletion() }

var helpCommand = cmdline.Command{
	Words: "help", Family: subcmd.FamilyHelp, Help: "Get help about specified command.", Args: []string{cmdline.ExtraArgs}, Standalone: true,
	Options: []cmdline.Option{
		{
			Name: cmdline.ExtraArgs, Kind: cmdline.Array, Help: "Shows help for a specific command",
			Complete: cmdline.CompleteCommand,
		},
		subcmd.BoolOption("verbose", "Verbose output format.", ""),
	},
}

// AllowUnits makes "unit" a type of resources, in files and options. A program calls it once, before [Run].
func AllowUnits() {
	hacfg.AllowUnits()
	for _, command := range program.Commands {
		for i, option := range command.Options {
			if slices.Equal(option.Enum, subcmd.ResourceTypes) {
				command.Options[i].Enum = append(slices.Clone(subcmd.ResourceTypes), ha.UnitType)
			}
		}
	}
}
