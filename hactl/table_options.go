package hactl

import "pveha/hactl/cmdline"

// Texts and limits of options that several commands have.
const (
	sidHelp = "HA resource ID. This consists of a resource type followed by a resource" +
		" specific name, separated with colon (example: vm:100 / ct:100). For virtual machines and" +
		" containers, you can simply use the VM or CT id as a shortcut (example: 100)."
	sidsHelp = "List of HA resource IDs. This consists of a list of resource types followed" +
		" by a resource specific name separated with a colon (example: vm:100,ct:101)."
	nodesHelp    = "List of cluster node names with optional priority."
	nodesText    = "<node>[:<pri>]{,<node>[:<pri>]}*"
	failbackHelp = "Automatically migrate HA resource to the node with the highest priority according to their" +
		" node affinity  rules, if a node with a higher priority than the current node comes online."
	maxComment = 4096
	maxDelete  = 4096
	maxDigest  = 64
)

func sidArg(complete string) cmdline.Option {
	return cmdline.Option{
		Name: "sid", Kind: cmdline.String, Help: sidHelp, TypeText: "<type>:<name>",
		Required: true, Check: checkSIDOrVMID, Complete: complete,
	}
}

func nodeArg(help string, complete string) cmdline.Option {
	return cmdline.Option{Name: "node", Kind: cmdline.String, Help: help, Required: true, Check: checkNode, Complete: complete}
}

func groupOption(required bool) cmdline.Option {
	return cmdline.Option{
		Name: "group", Kind: cmdline.String, Help: "The HA group identifier.",
		Required: required, Check: checkConfigID, Complete: completeGroup,
	}
}

func commentOption(help string) cmdline.Option {
	return cmdline.Option{Name: "comment", Kind: cmdline.String, Help: help, MaxChars: maxComment}
}

func typeOption(help string, enum []string, required bool) cmdline.Option {
	return cmdline.Option{Name: "type", Kind: cmdline.String, Help: help, Enum: enum, Required: required}
}

func boolOption(name, help, preset string) cmdline.Option {
	return cmdline.Option{Name: name, Kind: cmdline.Boolean, Help: help, Default: preset}
}

func countOption(name, help string) cmdline.Option {
	return cmdline.Option{Name: name, Kind: cmdline.Integer, Help: help, Natural: true, Default: "1"}
}

// editOptions belong to all commands that edit a section.
var editOptions = []cmdline.Option{
	{
		Name: "delete", Kind: cmdline.String, Help: "A list of settings you want to delete.",
		Check: checkConfigID, List: true, MaxChars: maxDelete,
	},
	digestOption,
}

var digestOption = cmdline.Option{
	Name: "digest", Kind: cmdline.String, MaxChars: maxDigest,
	Help: "Prevent changes if current configuration file has a different digest." +
		" This can be used to prevent concurrent modifications.",
}

// with joins lists of options.
func with(lists ...[]cmdline.Option) []cmdline.Option {
	var all []cmdline.Option
	for _, list := range lists {
		all = append(all, list...)
	}
	return all
}
