package hactl

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/commands"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// program is the table of all commands.
var program = cmdline.Program{
	Name:     cli.Program,
	Commands: commands.All(),
	Aliases: map[string]string{
		"migrate":  "crm-command migrate",
		"relocate": "crm-command relocate",
	},
	NewMark: "{ (not in the Perl command)|}",
}

// BashCompletion returns the completion file for bash.
func BashCompletion() string { return program.BashCompletion() }

// ZshCompletion returns the completion file for zsh.
func ZshCompletion() string { return program.ZshCompletion() }

// AllowUnits makes "unit" and "ip" types of resources, in files and options. A program calls it once, before [Run].
func AllowUnits() {
	hacfg.AllowUnits()
	for _, command := range program.Commands {
		for i, option := range command.Options {
			if slices.Equal(option.Enum, cli.ResourceTypes) {
				command.Options[i].Enum = append(slices.Clone(cli.ResourceTypes), ha.UnitType, ha.AddressType)
			}
		}
	}
}

// UseEtcd selects the resource types and the nouns of a cluster on etcd. A program calls it once, before [Run].
func UseEtcd() {
	AllowUnits()
	platform.UseEtcd()
}

// UseObserver makes the usage texts and the advice name the commands of a node with pve-ha-observer and the Perl
// stack. A program calls it once, before [Run].
func UseObserver() {
	program.Name = "pve-ha-observer"
	platform.UseObserver()
}
