package fenceconfig

import (
	"maps"
	"slices"
	"strings"
)

// Change adds or changes one device, or one part of a device.
type Change struct {
	Name  string
	Agent string // only of a new device
	// Arguments are those of the device. After "node=NAME" follow those of that node, which is connected if necessary.
	Arguments  []Argument
	Disconnect []string // nodes
	First      bool     // the device is tried before all others from now on
}

// Argument is "KEY=VALUE", the name of a flag, or "KEY=" to remove a setting.
type Argument struct {
	Text string
	// Exposed means that the value was among the arguments of a process, where all users can read it.
	Exposed bool
}

// Node returns the node if the argument is "node=NAME".
func (a Argument) Node() (node string, isNode bool) { return strings.CutPrefix(a.Text, "node=") }

// Problems is the error for settings that cannot be saved. Its keys are from [Field], or name an option of the command.
type Problems map[string]string

func (p Problems) Error() string {
	var texts []string
	for _, field := range slices.Sorted(maps.Keys(p)) {
		texts = append(texts, field+": "+p[field])
	}
	return strings.Join(texts, "; ")
}

// orNil returns nil if there are no problems.
func (p Problems) orNil() error {
	if len(p) == 0 {
		return nil
	}
	return p
}

// Field names a parameter of a node's connection or, if node is "", of the device.
func Field(parameter, node string) string {
	if node == "" {
		return parameter
	}
	return parameter + "-of-" + node
}

// unnamedField stands for a word that is no parameter. Such a word is never quoted, as it may be a part of a password.
const unnamedField = "arguments"
