package hactl

import "pveha/hactl/cmdline"

// nodeHelp describes a node that is not the target of a move.
const nodeHelp = "The cluster node name."

var crmCommands = []cmdline.Command{
	{
		Words: "crm-command migrate", Family: familyResources,
		Help: "Request resource migration (online) to another node.",
		Args: []string{"sid", "node"}, Options: with(motionOptions, migrateOptions), Action: writer(migrate),
	},
	{
		Words: "crm-command relocate", Family: familyResources,
		Help: "Request resource relocation to another node. This stops the service on the old node," +
			" and restarts it on the target node.",
		Args: []string{"sid", "node"}, Options: motionOptions, Action: writer(relocate),
	},
	{
		Words: "crm-command stop", Family: familyOwn, Help: "Request the service to be stopped.",
		Args: []string{"sid", "timeout"}, Action: writer(stop),
		Options: []cmdline.Option{sidArg(completeSID), {
			Name: "timeout", Kind: cmdline.Integer, Required: true, Natural: true,
			Help: "Timeout in seconds. If set to 0 a hard stop will be performed.",
		}},
	},
	{
		Words: "crm-command node-maintenance enable", Family: familyOwn,
		Help: "Change the node-maintenance request state.",
		Args: []string{"node"}, Action: writer(enableMaintenance),
		Options: with([]cmdline.Option{nodeArg(nodeHelp, completeNode)}, waitOptions),
	},
	{
		Words: "crm-command node-maintenance disable", Family: familyOwn,
		Help: "Change the node-maintenance request state.",
		Args: []string{"node"}, Options: []cmdline.Option{nodeArg(nodeHelp, completeNode)}, Action: writer(disableMaintenance),
	},
	{
		Words: "crm-command disarm-ha", Family: familyStatus,
		Help: "Request disarming the HA stack, releasing all watchdogs cluster-wide.",
		Args: []string{"resource-mode"}, Action: writer(disarm),
		Options: []cmdline.Option{{
			Name: "resource-mode", Kind: cmdline.String, Required: true, Enum: []string{"freeze", "ignore"},
			Help: "Controls how HA managed resources are handled while disarmed." +
				" The current state of resources is not affected." +
				" 'freeze': new commands and state changes are not applied." +
				" 'ignore': resources are removed from HA tracking and can be" +
				" managed as if they were not HA managed.",
		}},
	},
	{
		Words: "crm-command arm-ha", Family: familyStatus,
		Help: "Request re-arming the HA stack after it was disarmed.", Action: writer(arm),
	},
}

// waitOptions belong to the commands that can wait for their result.
var waitOptions = []cmdline.Option{
	{
		Name: "wait", Kind: cmdline.Boolean, New: true,
		Help: "Wait until the request is done, and show the progress and what it is waiting for.",
	},
	{
		Name: "timeout", Kind: cmdline.Integer, Natural: true, New: true, TypeText: "<seconds>", Needs: "wait",
		Help: "With --wait: stop waiting after this many seconds. The request itself stays active.",
	},
}

var motionOptions = with([]cmdline.Option{sidArg(completeSID), nodeArg("Target node.", completeOtherNode)}, waitOptions)

// migrateOptions are those that "migrate" has and "relocate" has not.
var migrateOptions = []cmdline.Option{
	{Name: "resource-type", Kind: cmdline.String, Enum: resourceTypes, Help: "Type of the resource. It follows from the ID, and must agree with it."},
	boolOption("skip-config-check", "Migrate even if the target cannot parse the configuration of the guest."+
		" An older target may then drop settings.", "0"),
	boolOption("with-conntrack-state", "Take the conntrack entries of a running VM along. Not for containers.", "0"),
}

var jsonOption = cmdline.Option{Name: "json", Kind: cmdline.Boolean, Help: "Print JSON, for programs."}

var ownCommands = []cmdline.Command{
	{
		Words: "status", Family: familyOwn, Help: "Display HA manager status.", Action: reader(status),
		Options: []cmdline.Option{
			boolOption("verbose", "Verbose output. Include complete CRM and LRM status (JSON).", "0"),
			{Name: "json", Kind: cmdline.Boolean, New: true, Help: "Print the status as JSON, for programs."},
			{Name: "watch", Kind: cmdline.Boolean, New: true, Help: "Show the status and update it continuously. Quit with q or ^C. With --json: one object on each line."},
			checkOption,
		},
	},
	{
		Words: "explain", Family: familyOwn, New: true, Action: reader(explain), Args: []string{"sid"},
		Help:    "Explain why a resource is on its node and since when, what speaks for and against every node, and what would move it.",
		Options: []cmdline.Option{sidArg(completeSID), jsonOption},
	},
	historyCommand,
	doctorCommand,
	metricsCommand,
	simulateCommand,
	clusterShutdownCommand,
	clusterStartCommand,
	{
		Words: "fence status", Family: familyOwn, New: true, Action: reader(fenceStatus), Options: []cmdline.Option{jsonOption},
		Help: "Show for each node what would prove its death and after how many seconds, its fence devices, and what they did last.",
	},
	{
		Words: "fence test", Family: familyOwn, New: true, Action: reader(fenceTest), Args: []string{"node"},
		Options: []cmdline.Option{nodeArg(nodeHelp, completeNode)},
		Help: "Ask every fence device of a node for its power state. Nothing is switched." +
			" Exit status 1 means that a device has failed or gave a wrong answer, or that there is none.",
	},
	{
		Words: "fence confirm", Family: familyOwn, New: true, Action: writer(fenceConfirm), Args: []string{"node"},
		Options: with([]cmdline.Option{
			nodeArg(nodeHelp, completeNode),
			{Name: "yes", Kind: cmdline.Boolean, Help: "Do not ask."},
		}, waitOptions),
		Help: "State that a lost node is off, so that its resources are recovered at once, also those that wait for proof." +
			" If it is not off, guests run twice and destroy their disks. It holds until the node is seen again." +
			" It also ends the wait of nodes that start no guest because the lost node may have newer files, and needs no master for that.",
	},
	{
		Words: "watchdog status", Family: familyOwn, New: true, Action: reader(watchdogStatus),
		Help: "Show the watchdog of this node, how soon it is believed to reset the node and why, and the results of its drills.",
	},
	{
		Words: "watchdog drill", Family: familyOwn, New: true, Action: writer(watchdogDrill),
		Options: []cmdline.Option{{Name: "yes", Kind: cmdline.Boolean, Help: "Do not ask."}},
		Help: "Let the watchdog reset this node, without a shutdown, and measure how long that takes. No guest may run here." +
			" After the boot 'watchdog status' shows the result. If it is slower than expected, the node goes by it.",
	},
	{
		Words: "lint", Family: familyOwn, New: true, Action: reader(lint),
		Help: "Check all files of the HA stack and list every problem with its file and line." +
			" Exit status 1: there are problems.",
	},
	{
		Words: "help", Family: familyHelp, Help: "Get help about specified command.", Args: []string{cmdline.ExtraArgs}, Standalone: true,
		Options: []cmdline.Option{
			{
				Name: cmdline.ExtraArgs, Kind: cmdline.Array, Help: "Shows help for a specific command",
				Complete: cmdline.CompleteCommand,
			},
			boolOption("verbose", "Verbose output format.", ""),
		},
	},
}
