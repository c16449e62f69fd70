package hactl

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/accept"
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
	"pveha/internal/platform"
)

// program is the table of all commands.
var program = cmdline.Program{
	Name: subcmd.Program,
	Commands: uniform(slices.Concat(
		config.Commands, crmcommand.Commands,
		[]cmdline.Command{status.Command, explain.Command, diagnose.History, diagnose.Doctor, metrics.Command, simulate.Command, shutdown.Shutdown, shutdown.Start},
		fencing.Commands, []cmdline.Command{diagnose.Lint, helpCommand}, policies.Commands(), accept.Commands,
	)),
	Aliases: map[string]string{
		"migrate":  "crm-command migrate",
		"relocate": "crm-command relocate",
	},
	NewMark: "{ (not in the Perl command)|}",
}

// uniform gives commands what all have in common. Each that prints gets --json and --output-format; a Perl
// command that changes something prints only with --dry-run or --wait.
func uniform(commands []cmdline.Command) []cmdline.Command {
	for i, c := range commands {
		if c.New {
			anyCase(c)
		}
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

// anyCase lets a command take the type of a resource in capitals, as the web interface shows it. The Perl
// commands refuse that.
func anyCase(c cmdline.Command) {
	lists := [][]cmdline.Option{c.Options}
	for _, v := range c.ByType {
		lists = append(lists, v.Options)
	}
	for _, options := range lists {
		for i, o := range options {
			if o.Complete == subcmd.CompleteSID || o.Complete == subcmd.CompleteSubject {
				options[i].Normal = func(sid string) (string, error) { return hacfg.LowerType(sid), nil }
			}
		}
	}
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

// AllowUnits makes "unit" and "ip" types of resources, in files and options. A program calls it once, before [Run].
func AllowUnits() {
	hacfg.AllowUnits()
	for _, command := range program.Commands {
		for i, option := range command.Options {
			if slices.Equal(option.Enum, subcmd.ResourceTypes) {
				command.Options[i].Enum = append(slices.Clone(subcmd.ResourceTypes), ha.UnitType, ha.AddressType)
			}
		}
	}
}

// UseEtcd selects the resource types and the nouns of a cluster on etcd. A program calls it once, before [Run].
func UseEtcd() {
	AllowUnits()
	platform.UseEtcd()
}
