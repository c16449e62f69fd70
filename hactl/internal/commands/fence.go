package commands

import (
	"slices"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
)

// fenceCommands are the subcommands of "fence" and "watchdog".
var fenceCommands = []cmdline.Command{
	{
		Words: "fence status", Family: cli.FamilyOwn, New: true, Action: cli.Reader(fenceStatus),
		Brief: "how each node would be fenced, and how soon",
		Help:  "Show for each node how it would be fenced and after how many seconds, its fence devices, and what they did last.",
	},
	{
		Words: "fence test", Family: cli.FamilyOwn, New: true, Action: cli.Reader(fenceTest), Args: []string{"node"},
		Brief:   "ask the fence devices of a node",
		Options: []cmdline.Option{cli.NodeArg(cli.NodeHelp, cli.CompleteNode)},
		Help: "Ask every fence device of a node for its power state. Nothing is switched." +
			" Exit status 1 means that a device has failed or gave a wrong answer, or that there is none.",
	},
	{
		Words: "fence confirm", Family: cli.FamilyOwn, New: true, Action: cli.Writer(fenceConfirm), Args: []string{"node"},
		Brief: "state that a lost node is off",
		Options: slices.Concat([]cmdline.Option{
			cli.NodeArg(cli.NodeHelp, cli.CompleteNode),
			{Name: "yes", Kind: cmdline.Boolean, Help: "Do not ask."},
		}, Options),
		Help: "State that a lost node is off, so that its resources are recovered at once, also those that wait for proof that it is off." +
			" If it is not off, {guests} run twice and destroy their {disks}. It holds until the node is seen again." +
			" It also ends the wait of nodes that start no {guest} because the lost node may have newer files, and needs no master for that.",
	},
	{
		Words: "watchdog status", Family: cli.FamilyOwn, New: true, Action: cli.Reader(watchdogStatus),
		Brief: "the watchdog of this node",
		Help:  "Show the watchdog of this node, how soon it is believed to reset the node and why, and the results of 'watchdog drill'.",
	},
	{
		Words: "watchdog drill", Family: cli.FamilyOwn, New: true, Action: cli.Writer(watchdogDrill),
		Brief:   "let the watchdog reset this node, as a test",
		Options: []cmdline.Option{{Name: "yes", Kind: cmdline.Boolean, Help: "Do not ask."}},
		Help: "Let the watchdog reset this node, without a shutdown, and measure how long that takes. No {guest} may run here." +
			" After the boot 'watchdog status' shows the result. If it is slower than expected, the node goes by it.",
	},
}
