package hactl

import (
	"context"
	"slices"

	"pveha/hactl/cmdline"
)

// exeName is the name of the command in its texts.
const exeName = "ha-manager"

// program is the table of all commands.
var program = cmdline.Program{
	Name:     exeName,
	Commands: slices.Concat(withDryRun(slices.Concat(resourceCommands, groupCommands, ruleCommands)), crmCommands, ownCommands, policyCommands()),
	Aliases: map[string]string{
		"migrate":  "crm-command migrate",
		"relocate": "crm-command relocate",
	},
	NewMark: " (not in the Perl command)",
}

// The action of a command is a reader or a writer; that of "help" is nil.
type (
	reader func(ctx context.Context, q *Query, p params) error
	writer func(ctx context.Context, e *Edit, p params) error
	params = cmdline.Params
)

// Families of commands, in the order of the full list of commands.
const (
	familyGroups    = "1 groups"
	familyResources = "2 resources"
	familyRules     = "3 rules"
	familyStatus    = "4 status"
	familyOwn       = "5 own"
	familyHelp      = "6 help"
)

// BashCompletion returns the completion file for bash.
func BashCompletion() string { return program.BashCompletion() }

// ZshCompletion returns the completion file for zsh.
func ZshCompletion() string { return program.ZshCompletion() }
