package cli

import (
	"cmp"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/internal/when"
)

// Texts and limits of options that several commands have.
const (
	sidHelp   = "HA resource ID. This consists of a resource type followed by a resource specific name, separated with colon (example: {vm:100 / ct:100). For virtual machines and containers, you can simply use the VM or CT id as a shortcut (example: 100).|unit:web.service for a unit of systemd, ip:192.0.2.10/24 for an address).}"
	maxDelete = 4096
	maxDigest = 64
)

// SIDArg returns the argument that names a resource.
func SIDArg(complete string) cmdline.Option {
	return cmdline.Option{
		Name: "sid", Kind: cmdline.String, Help: sidHelp, TypeText: "<type>:<name>",
		Required: true, Check: CheckSIDOrVMID, Complete: complete,
	}
}

// NodeArg returns the argument that names a node.
func NodeArg(help string, complete string) cmdline.Option {
	return cmdline.Option{Name: "node", Kind: cmdline.String, Help: help, Required: true, Check: CheckNode, Complete: complete}
}

// TypeOption returns the option "type".
func TypeOption(help string, enum []string, required bool) cmdline.Option {
	return cmdline.Option{Name: "type", Kind: cmdline.String, Help: help, Enum: enum, Required: required}
}

// BoolOption returns a boolean option; help shows preset as its default.
func BoolOption(name, help, preset string) cmdline.Option {
	return cmdline.Option{Name: name, Kind: cmdline.Boolean, Help: help, Default: preset}
}

// EditOptions belong to all commands that edit a section.
var EditOptions = []cmdline.Option{
	{
		Name: "delete", Kind: cmdline.String, Help: "A list of settings you want to delete.",
		Check: CheckConfigID, List: true, MaxChars: maxDelete,
	},
	DigestOption,
}

// DigestOption is the option for [CheckDigest].
var DigestOption = cmdline.Option{
	Name: "digest", Kind: cmdline.String, MaxChars: maxDigest,
	Help: "Prevent changes if current configuration file has a different digest." +
		" This can be used to prevent concurrent modifications.",
}

// The kinds of values that completion can propose.
const (
	CompleteSID       = "resource"
	CompleteNewSID    = "unmanaged resource"
	CompleteGroup     = "group"
	CompleteRule      = "rule"
	CompletePolicy    = "policy"
	CompleteDevice    = "fence device"
	CompleteAgent     = "fence agent"
	CompleteTag       = "registered tag"
	CompleteNode      = "node"
	CompleteOtherNode = "other node"
	CompleteSubject   = "resource or node"
)

// Program is the name of the command in its texts.
const Program = "ha-manager"

// Families of commands, in the order of the full list of commands.
const (
	FamilyGroups    = "1 groups"
	FamilyResources = "2 resources"
	FamilyRules     = "3 rules"
	FamilyStatus    = "4 status"
	FamilyOwn       = "5 own"
	FamilyHelp      = "6 help"
)

// NodeHelp describes a node that is not the target of a move.
const NodeHelp = "The cluster node name."

// InSeconds returns an integer option that also takes a duration with units, and has it as seconds.
func InSeconds(o cmdline.Option) cmdline.Option {
	o.Normal, o.TypeText = when.Seconds, strings.Replace(cmp.Or(o.TypeText, "<integer>"), "<integer>", "<duration>", 1)
	o.Help += " A duration is a number of seconds, or has units: 90s, 5m, 1h30m."
	return o
}
