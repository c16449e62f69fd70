// Package crmcommand has the commands that queue a request for the master: moves, stops, maintenance,
// disarming and arming.
package crmcommand

import (
	"slices"

	"pveha/hactl/cmdline"
	"pveha/hactl/subcmd"
	"pveha/hactl/wait"
)

// Commands are the subcommands of "crm-command".
var Commands = []cmdline.Command{
	{
		Words: "crm-command migrate", Family: subcmd.FamilyResources,
		Help: "Request resource migration (online) to another node.",
		Args: []string{"sid", "node"}, Options: slices.Concat(motionOptions, migrateOptions), Action: subcmd.Writer(migrate),
	},
	{
		Words: "crm-command relocate", Family: subcmd.FamilyResources,
		Help: "Request resource relocation to another node. This stops the service on the old node," +
			" and restarts it on the target node.",
		Args: []string{"sid", "node"}, Options: motionOptions, Action: subcmd.Writer(relocate),
	},
	{
		Words: "crm-command stop", Family: subcmd.FamilyOwn, Help: "Request the service to be stopped.",
		Args: []string{"sid", "timeout"}, Action: subcmd.Writer(stop),
		Options: []cmdline.Option{subcmd.SIDArg(subcmd.CompleteSID), {
			Name: "timeout", Kind: cmdline.Integer, Required: true, Natural: true,
			Help: "Timeout in seconds. If set to 0 a hard stop will be performed.",
		}},
	},
	{
		Words: "crm-command node-maintenance enable", Family: subcmd.FamilyOwn,
		Help: "Change the node-maintenance request state.",
		Args: []string{"node"}, Action: subcmd.Writer(enableMaintenance),
		Options: slices.Concat([]cmdline.Option{subcmd.NodeArg(subcmd.NodeHelp, subcmd.CompleteNode)}, wait.Options),
	},
	{
		Words: "crm-command node-maintenance disable", Family: subcmd.FamilyOwn,
		Help: "Change the node-maintenance request state.",
		Args: []string{"node"}, Options: []cmdline.Option{subcmd.NodeArg(subcmd.NodeHelp, subcmd.CompleteNode)}, Action: subcmd.Writer(disableMaintenance),
	},
	{
		Words: "crm-command disarm-ha", Family: subcmd.FamilyStatus,
		Help: "Request disarming the HA stack, releasing all watchdogs cluster-wide.",
		Args: []string{"resource-mode"}, Action: subcmd.Writer(disarm),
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
		Words: "crm-command arm-ha", Family: subcmd.FamilyStatus,
		Help: "Request re-arming the HA stack after it was disarmed.", Action: subcmd.Writer(arm),
	},
}

var motionOptions = slices.Concat([]cmdline.Option{subcmd.SIDArg(subcmd.CompleteSID), subcmd.NodeArg("Target node.", subcmd.CompleteOtherNode)}, wait.Options)

// migrateOptions are those that "migrate" has and "relocate" has not.
var migrateOptions = []cmdline.Option{
	{Name: "resource-type", Kind: cmdline.String, Enum: subcmd.ResourceTypes, Help: "Type of the resource. It follows from the ID, and must agree with it."},
	subcmd.BoolOption("skip-config-check", "{Migrate even if the target cannot parse the configuration of the guest.|It has no effect on etcd.}"+
		" An older target may then drop settings.", "0"),
	subcmd.BoolOption("with-conntrack-state", "{Take the conntrack entries of a running VM along. Not for containers.|It has no effect on etcd.}", "0"),
}
