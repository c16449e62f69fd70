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
		Brief:   "query the fence devices of a node",
		Options: []cmdline.Option{cli.NodeArg(cli.NodeHelp, cli.CompleteNode), localTestOption},
		Help: "Ask every fence device of a node for its power state, from this node and then from the others. Nothing is switched." +
			" Exit status 1 means that a device has failed or gave a wrong answer, or that there is none.",
	},
	fenceDrillCommand,
	{
		Words: "fence confirm", Family: cli.FamilyOwn, New: true, Action: cli.Writer(fenceConfirm), Args: []string{"node"},
		Brief: "confirm that a lost node is off",
		Options: slices.Concat([]cmdline.Option{
			cli.NodeArg(cli.NodeHelp, cli.CompleteNode),
			{Name: "yes", Kind: cmdline.Boolean, Help: "Do not ask for confirmation."},
			{Name: "dry-run", Kind: cmdline.Boolean, New: true, Help: "Change nothing, but show what a confirmation would recover, or why it would be refused."},
		}, waitOptions),
		Help: "Confirm that a lost node is powered off. Its resources are then recovered immediately, including those that wait" +
			" for a fencing confirmation. If the node is not off, {guests} run twice and destroy their {disks}. The confirmation" +
			" is valid until the node is seen again. It also releases nodes that start no {guest} because their replica of the" +
			" cluster files may be stale; that works without a master.",
	},
	{
		Words: "watchdog status", Family: cli.FamilyOwn, New: true, Action: cli.Reader(watchdogStatus),
		Brief: "the watchdog of this node",
		Help: "Show the watchdog of this node, the time in which it is expected to reset the node, the basis of that figure, and" +
			" the results of 'watchdog drill'. Also show the longest stalls of the daemons and the unplanned boots of the last 90" +
			" days, and whether the fast profile would have reset the node.",
	},
	watchdogProfileCommand,
	{
		Words: "watchdog drill", Family: cli.FamilyOwn, New: true, Action: cli.Writer(watchdogDrill),
		Brief: "let the watchdog reset this node, as a test",
		Options: []cmdline.Option{
			{Name: "repaired", Kind: cmdline.Boolean, Help: "The watchdog has been repaired, so its earlier drills no longer count."},
			{Name: "yes", Kind: cmdline.Boolean, Help: "Do not ask for confirmation."},
		},
		Help: "Let the watchdog reset this node, without a shutdown, and measure how long that takes. No {guest} may run here." +
			" A master first hands its role to another node. After the boot 'watchdog status' shows the result. If the reset took" +
			" longer than expected, the node uses the measured time from then on.",
	},
}
