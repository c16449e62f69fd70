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
	Tasks:    tasks,
	Aliases: map[string]string{
		"migrate":  "crm-command migrate",
		"relocate": "crm-command relocate",

		"node maintenance": "crm-command node-maintenance",
		"cluster status":   "status",
	},
	NewMark: "{ (not in the Perl command)|}",
}

// The entries of tasks that differ on etcd.
const (
	drainWords    = "node drain|return"
	clusterWords  = "cluster reboot|shutdown|start"
	watchdogWords = "watchdog status|drill|profile"
)

// tasks is the content of "ha-manager --help".
var tasks = []cmdline.Task{
	{Title: "See the state", Commands: []string{"status", "doctor", "metrics"}},
	{Title: "Find out why", Commands: []string{"explain", "history", "report"}},
	{Title: "Check in advance", Commands: []string{"simulate", "lint"}},
	{Title: "Put {guests} under HA", Commands: []string{"add", "set", "remove", "config"}},
	{Title: "Move or stop one", Commands: []string{"migrate", "relocate", "crm-command stop"}},
	{Title: "Say where they run", Commands: []string{"rules add|set|remove|list|config", "together add|set|remove|list"}},
	{Title: "Order, check, spread", Commands: []string{"policy add|set|remove|list|config"}},
	{Title: "Maintain a node", Commands: []string{drainWords, "crm-command node-maintenance enable|disable"}},
	{Title: "Maintain the cluster", Commands: []string{"crm-command disarm-ha|arm-ha", clusterWords}},
	{Title: "Fence a node", Commands: []string{"fence status|test|drill|confirm", watchdogWords, "fence device clear|trust"}},
	{Title: "Configure fencing", Commands: []string{
		"fence device list|add|set|remove|test|connect|disconnect", "fence agent list|show|query", "fence options show|set",
	}},
	{Title: "Accept a warning", Commands: []string{"risk accept|remove|list"}},
	{Title: "Groups (deprecated)", Commands: []string{"groupadd", "groupset", "groupremove", "groupconfig"}},
	{Title: "List all options", Commands: []string{"help"}},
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
	removeProxmoxCommands()
}

// removeProxmoxCommands is for a platform without pvesh and pveversion, on which maintenance already moves everything that HA knows.
func removeProxmoxCommands() {
	delete(program.Aliases, "node maintenance") // its group goes away
	program.Commands = slices.DeleteFunc(program.Commands, func(c cmdline.Command) bool {
		return slices.Contains([]string{"node drain", "node return", "cluster reboot", "fence drill", "fence agent query", "watchdog profile", "report"}, c.Words)
	})
	for i := range program.Tasks {
		task := &program.Tasks[i]
		task.Commands = slices.DeleteFunc(task.Commands, func(words string) bool { return words == drainWords || words == "report" })
		if at := slices.Index(task.Commands, clusterWords); at >= 0 {
			task.Commands[at] = "cluster shutdown|start"
		}
		if at := slices.Index(task.Commands, watchdogWords); at >= 0 {
			task.Commands[at] = "watchdog status|drill"
		}
	}
}

// UseObserver makes the usage texts and the advice name the commands of a node with pve-ha-observer and the Perl
// stack. A program calls it once, before [Run].
func UseObserver() {
	program.Name = "pve-ha-observer"
	platform.UseObserver()
}
