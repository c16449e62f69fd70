package commands

import (
	"slices"
	"strconv"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
)

// Texts and limits of options.
const (
	sidsHelp = "List of HA resource IDs. This consists of a list of resource types followed" +
		" by a resource specific name separated with a colon (example: {vm:100,ct:101)|unit:db.service,unit:web.service)}."
	nodesHelp  = "List of cluster node names with optional priority."
	nodesText  = "<node>[:<pri>]{,<node>[:<pri>]}*"
	maxComment = 4096
)

var ruleTypes = []string{"node-affinity", "resource-affinity"}

// configCommands list and change resources, groups and rules.
var configCommands = withDryRun(slices.Concat(resourceCommands, groupCommands, ruleCommands, togetherCommands))

// resourceSettings are the settings of a resource.
var resourceSettings = slices.Concat([]cmdline.Option{
	{
		Name: "state", Kind: cmdline.String, Help: "Requested resource state.", Default: "started",
		Enum: []string{"started", "stopped", "enabled", "disabled", "ignored"},
	},
	groupOption(false),
}, resourceOptions(), []cmdline.Option{commentOption("Description.")})

// resourceOptions returns a command-line option for each of [hacfg.ResourceOptions].
func resourceOptions() (options []cmdline.Option) {
	for o := range hacfg.ResourceOptions() {
		option := cmdline.Option{Name: o.Name, Kind: cmdline.Boolean, Help: o.Help, Default: strconv.Itoa(o.Default), New: o.Extension}
		if !o.IsBoolean() {
			option.Kind, option.Natural = cmdline.Integer, true
		}
		options = append(options, option)
	}
	return options
}

var resourceCommands = []cmdline.Command{
	{
		Words: "config", Family: cli.FamilyResources, Help: "List HA resources.",
		Options: []cmdline.Option{cli.TypeOption("Only list resources of specific type", cli.ResourceTypes, false)},
		Action:  cli.Reader(listResources),
	},
	{
		Words: "add", Family: cli.FamilyResources, Help: "Create a new HA resource.", Args: []string{"sid"},
		Options: slices.Concat([]cmdline.Option{cli.SIDArg(cli.CompleteNewSID)}, resourceSettings,
			[]cmdline.Option{cli.TypeOption("Resource type.", cli.ResourceTypes, false)}),
		Action: cli.Writer(addAndWarn),
	},
	{
		Words: "set", Family: cli.FamilyResources, Help: "Update resource configuration.", Args: []string{"sid"},
		Options: slices.Concat([]cmdline.Option{cli.SIDArg(cli.CompleteSID)}, resourceSettings, cli.EditOptions),
		Action:  cli.Writer(setResource),
	},
	{
		Words: "remove", Family: cli.FamilyResources, Help: "Delete resource configuration.", Args: []string{"sid"},
		Options: []cmdline.Option{cli.SIDArg(cli.CompleteSID), cli.BoolOption("purge", "Remove this resource from rules that reference it,"+
			" deleting the rule if this resource is the only resource in the rule", "1")},
		Action: cli.Writer(removeResource),
	},
}

// groupSettings are the settings of a group, except for its nodes.
var groupSettings = []cmdline.Option{
	cli.BoolOption("restricted", "Resources bound to restricted groups may only run on nodes defined by the group.", "0"),
	cli.BoolOption("nofailback", "The CRM tries to run services on the node with the highest priority."+
		" If a node with higher priority comes online, the CRM migrates the service to that node."+
		" Enabling nofailback prevents that behavior.", "0"),
	commentOption("Description."),
}

func nodesOption(required bool) cmdline.Option {
	return cmdline.Option{
		Name: "nodes", Kind: cmdline.String, Help: nodesHelp, TypeText: nodesText,
		Required: required, Check: cli.CheckHANode, List: true, Complete: cli.CompleteNode,
	}
}

const deprecated = " (deprecated in favor of HA rules)"

var groupCommands = []cmdline.Command{
	{
		Words: "groupconfig", Family: cli.FamilyGroups, Help: "Get HA groups." + deprecated,
		Action: cli.Reader(listGroups),
	},
	{
		Words: "groupadd", Family: cli.FamilyGroups, Help: "Create a new HA group." + deprecated, Args: []string{"group"},
		Options: slices.Concat([]cmdline.Option{groupOption(true), nodesOption(true)}, groupSettings,
			[]cmdline.Option{cli.TypeOption("Group type.", []string{"group"}, false)}),
		Action: cli.Writer(addGroup),
	},
	{
		Words: "groupset", Family: cli.FamilyGroups, Help: "Update ha group configuration." + deprecated, Args: []string{"group"},
		Options: slices.Concat([]cmdline.Option{groupOption(true), nodesOption(false)}, groupSettings, cli.EditOptions),
		Action:  cli.Writer(setGroup),
	},
	{
		Words: "groupremove", Family: cli.FamilyGroups, Help: "Delete ha group configuration." + deprecated,
		Args: []string{"group"}, Options: []cmdline.Option{groupOption(true)},
		Action: cli.Writer(removeGroup),
	},
}

// ruleVariants returns the settings of a rule by type. If required is set, settings
// that a new rule needs are marked as required.
func ruleVariants(required bool) []cmdline.Variant {
	resources := cmdline.Option{
		Name: "resources", Kind: cmdline.String, Help: sidsHelp, TypeText: "<type>:<name>{,<type>:<name>}*",
		Required: required, Check: cli.CheckSID, List: true, Complete: cli.CompleteSID,
	}
	disable := cli.BoolOption("disable", "Whether the HA rule is disabled.", "")
	comment := commentOption("HA rule description.")
	return []cmdline.Variant{
		{Type: "node-affinity", Options: []cmdline.Option{
			resources, nodesOption(required), disable, comment,
			affinityOption("Describes whether the HA resources are supposed to be placed on the given nodes ('positive'),"+
				" or are supposed to be placed on any but the given nodes ('negative').", "positive", false),
			cli.BoolOption("strict", "Describes whether the node affinity rule is strict or non-strict.", "0"),
		}},
		{Type: "resource-affinity", Options: []cmdline.Option{
			resources, disable, comment,
			affinityOption("Describes whether the HA resources are supposed to be kept on the same node ('positive'),"+
				" or are supposed to be kept on separate nodes ('negative').", "", required),
		}},
	}
}

func affinityOption(help, preset string, required bool) cmdline.Option {
	return cmdline.Option{
		Name: "affinity", Kind: cmdline.String, Help: help, Default: preset,
		Required: required, Enum: []string{"positive", "negative"},
	}
}

var ruleArg = cmdline.Option{
	Name: "rule", Kind: cmdline.String, Help: "HA rule identifier.",
	Required: true, Check: cli.CheckConfigID, Complete: cli.CompleteRule,
}

var ruleTypeArg = cli.TypeOption("HA rule type.", ruleTypes, true)

var ruleFilters = []cmdline.Option{
	cli.TypeOption("Limit the returned list to the specified rule type.", ruleTypes, false),
	{
		Name: "resource", Kind: cmdline.String, Complete: cli.CompleteSID,
		Help: "Limit the returned list to rules affecting the specified resource.",
	},
}

var ruleCommands = []cmdline.Command{
	{
		Words: "rules list", Family: cli.FamilyRules, Help: "Get HA rules.",
		Options: ruleFilters, Tabular: true, Action: cli.Reader(listRules),
	},
	{
		Words: "rules config", Family: cli.FamilyRules, Help: "Get HA rules.",
		Options: ruleFilters, Tabular: true, Action: cli.Reader(showRules),
	},
	{
		Words: "rules add", Family: cli.FamilyRules, Help: "Create HA rule.", Args: []string{"type", "rule"},
		Options: []cmdline.Option{ruleTypeArg, ruleArg}, ByType: ruleVariants(true),
		Action: cli.Writer(addRule),
	},
	{
		Words: "rules set", Family: cli.FamilyRules, Help: "Update HA rule.", Args: []string{"type", "rule"},
		Options: slices.Concat([]cmdline.Option{ruleTypeArg, ruleArg}, cli.EditOptions), ByType: ruleVariants(false),
		Action: cli.Writer(setRule),
	},
	{
		Words: "rules remove", Family: cli.FamilyRules, Help: "Delete HA rule.", Args: []string{"rule"},
		Options: []cmdline.Option{ruleArg},
		Action:  cli.Writer(removeRule),
	},
}

func groupOption(required bool) cmdline.Option {
	return cmdline.Option{
		Name: "group", Kind: cmdline.String, Help: "The HA group identifier.",
		Required: required, Check: cli.CheckConfigID, Complete: cli.CompleteGroup,
	}
}

func commentOption(help string) cmdline.Option {
	return cmdline.Option{Name: "comment", Kind: cmdline.String, Help: help, MaxChars: maxComment}
}
