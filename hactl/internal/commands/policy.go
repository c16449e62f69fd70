package commands

import (
	"fmt"
	"slices"
	"strconv"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/internal/platform"
)

const (
	addPolicyHelp  = "Create a policy. It needs one of --resources{, --tag, --pool|} and --all."
	setPolicyHelp  = "Change a policy. One of --resources{, --tag, --pool|} and --all replaces the others."
	resourcesHelp  = "The resources to which it applies{, bound to the guests that have these IDs now (example: vm:100,101)| (example: unit:db.service,unit:web.service)}."
	policyTypeHelp = "order: {guests} start and stop one after the other. health: a {guest} that fails its health check is restarted." +
		" retry: a resource whose starts failed leaves the state error automatically." +
		" spread: the resources run on different nodes where that is possible."
)

// policyHelp has the help and the default of each property of a policy.
var policyHelp = map[string]struct{ text, preset string }{
	"services": {text: "An alias of --resources. The policy file uses this name."},
	"tag":      {text: "It applies to the resources whose {guests} have this tag, which has to be a registered one."},
	"pool":     {text: "It applies to the resources whose {guests} are in this pool. The pools below it do not count."},
	"all":      {text: "It applies to all resources."},
	"disable":  {text: "The policy is kept, and not applied."},
	"comment":  {text: "Description."},

	"after":   {text: "The resources that have to be ready first. They stop last."},
	"ready":   {"When a {VM} in --after is ready: when it runs, or when its {guest |}agent answers.", "running"},
	"timeout": {"How long to wait for one {guest}.", strconv.Itoa(hacfg.DefaultOrderTimeout)},

	"silence":      {"How long a {guest} must be unresponsive before it is restarted: {at least 120 seconds|for units the default is 15 seconds}.", strconv.Itoa(hacfg.DefaultSilence)},
	"max-restarts": {"How often a {guest} is restarted within an hour.", strconv.Itoa(hacfg.DefaultMaxRestarts)},
	"command":      {text: "One line that is run {in a container to check it|on the node of a unit to check it}.{ The web server can read it, so do not put a password in it.|}"},
	"tcp":          {text: "A port or HOST:PORT at which a unit has to accept connections. The default host is localhost."},
	"http":         {text: "An address at which a unit has to answer with a status below 400."},
	"max-crashes":  {text: "After so many crashes within an hour a resource moves to another node; 0: never. The default is {0|3}."},
	"move-after":   {text: "How long a node may lack the network link or the storage of a resource before the resource moves to a node that has them; 0: never. The default is {0|1 second for an address, and else 0}."},
	"interfaces":   {text: "The network interfaces whose link a unit needs, separated by commas."},
	"mounts":       {text: "The mount points that a unit needs and that every node has mounted, separated by commas."},

	"pause":     {"The time until a resource in state error is first tried again.", strconv.Itoa(hacfg.DefaultPause)},
	"max-pause": {"The time up to which the pauses grow. The default is no less than --pause.", strconv.Itoa(hacfg.DefaultMaxPause)},
	"tries":     {text: "How often it is tried again. Without it there is no limit."},
}

// policyOption returns the option for a property. Its bounds are checked when it is set.
func policyOption(p cfgparse.Property) cmdline.Option {
	help := policyHelp[p.Name]
	o := cmdline.Option{Name: p.Name, Kind: cmdline.Kind(p.Type), Help: help.text, Default: help.preset, Enum: p.Enum}
	if p.Minimum != nil && p.Maximum != nil {
		o.TypeText = fmt.Sprintf("<integer> (%.0f - %.0f)", *p.Minimum, *p.Maximum)
	}
	switch p.Name {
	case "services", "after":
		o.TypeText, o.List, o.Check, o.Complete = "<sid>{,<sid>}*", true, cli.CheckSIDOrVMID, cli.CompleteSID
	case "tag":
		o.Complete, o.OnlyOn = cli.CompleteTag, platform.Proxmox
	case "pool":
		o.OnlyOn, o.New = platform.Proxmox, true
	case "ready":
		o.OnlyOn = platform.Proxmox
	case "tcp", "http", "interfaces", "mounts":
		o.OnlyOn = platform.Etcd
	case "command":
		o.Path = true // a shell gets these bytes, whatever the locale of this call
	}
	if slices.Contains(hacfg.PolicyDurations, p.Name) {
		o = cli.InSeconds(o)
	}
	return o
}

// policyOptions returns the options that all types have, and those of each type.
func policyOptions() (common []cmdline.Option, variants []cmdline.Variant) {
	for i, typ := range hacfg.PolicyTypes {
		v := cmdline.Variant{Type: string(typ)}
		for _, p := range hacfg.PolicySchema(typ).Properties {
			if slices.ContainsFunc(hacfg.PolicyTypes, func(t hacfg.PolicyType) bool { return hacfg.PolicySchema(t).Property(p.Name) == nil }) {
				v.Options = append(v.Options, policyOption(p))
			} else if i == 0 {
				common = append(common, policyOption(p))
			}
		}
		variants = append(variants, v)
	}
	resources := policyOption(*hacfg.PolicySchema(hacfg.OrderPolicy).Property("services"))
	resources.Name, resources.New = "resources", true
	resources.Help = resourcesHelp
	return append(common, resources), variants
}

// policyCommands returns the subcommands of "policy".
func policyCommands() []cmdline.Command {
	common, variants := policyOptions()
	var types []string
	var typed []cmdline.Option
	for _, v := range variants {
		types = append(types, v.Type)
		for _, o := range v.Options {
			o.Help = "Type " + v.Type + ": " + o.Help
			typed = append(typed, o)
		}
	}
	id := cmdline.Option{Name: "policy", Kind: cmdline.String, Help: "The name of the policy.", Required: true, Check: cli.CheckConfigID}
	known := id
	known.Complete = cli.CompletePolicy
	dryRun := cmdline.Option{Name: "dry-run", Kind: cmdline.Boolean, Help: "Change nothing, but make all checks and list the policies as they would be."}
	ownType := cli.TypeOption("The type that the policy has. It may be left out.", types, false)
	ownType.New = true
	list := cmdline.Command{
		Words: "policy list", Family: cli.FamilyOwn, New: true, Tabular: true, Action: cli.Reader(listPolicies),
		Brief: "the policies and their resources",
		Help:  "List the policies, the resources to which each applies now, and what has no effect.",
		Options: []cmdline.Option{
			cli.TypeOption("Only the policies of this type.", types, false),
			{
				Name: "resource", Kind: cmdline.String, Check: cli.CheckSIDOrVMID, Complete: cli.CompleteSID, Help: "Only the policies that apply to this resource.",
			},
		},
	}
	config := list
	config.Words, config.Brief = "policy config", "the same as 'policy list'"
	return []cmdline.Command{
		list, config,
		{
			Words: "policy add", Family: cli.FamilyOwn, New: true, Action: cli.Writer(addPolicy), Args: []string{"type", "policy"},
			Brief:   "add an order, health, retry or spread policy",
			Help:    addPolicyHelp,
			Options: slices.Concat([]cmdline.Option{cli.TypeOption(policyTypeHelp, types, true), id, dryRun}, common),
			ByType:  variants,
		},
		{
			Words: "policy set", Family: cli.FamilyOwn, New: true, Action: cli.Writer(setPolicy), Lead: "type", Args: []string{"policy"},
			Brief:   "change a policy",
			Help:    setPolicyHelp,
			Options: slices.Concat([]cmdline.Option{ownType, known, dryRun}, common, typed, cli.EditOptions),
		},
		{
			Words: "policy remove", Family: cli.FamilyOwn, New: true, Action: cli.Writer(removePolicy), Args: []string{"policy"},
			Brief: "delete a policy", Help: "Delete a policy.", Options: []cmdline.Option{known, dryRun, cli.DigestOption},
		},
	}
}
