package subcmd

import (
	"errors"
	"fmt"
	"regexp"
)

// The formats of values. A line feed at the end of a value is allowed, as in the
// patterns of the Perl command.
var (
	patternSID      = regexp.MustCompile(`^[a-z]+:[^\t\n\v\f\r ]+\n?$`)
	patternVMID     = regexp.MustCompile(`^[0-9]+\n?$`)
	patternConfigID = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]+\n?$`)
	patternNode     = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?\n?$`)
	patternHANode   = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?(:[0-9]+)?\n?$`)
)

var (
	errNotSID    = errors.New("value does not look like a valid ha resource id")
	errNotNode   = errors.New("value does not look like a valid node name")
	errNotHANode = errors.New("value does not look like a valid ha node")
)

var (
	ResourceTypes = []string{"ct", "vm"}
	RuleTypes     = []string{"node-affinity", "resource-affinity"}
)

func CheckSID(value string) error {
	if !patternSID.MatchString(value) {
		return errNotSID
	}
	return nil
}

func CheckSIDOrVMID(value string) error {
	if patternVMID.MatchString(value) {
		return nil
	}
	return CheckSID(value)
}

func CheckConfigID(value string) error {
	if !patternConfigID.MatchString(value) {
		return fmt.Errorf("invalid configuration ID '%s'", value)
	}
	return nil
}

func CheckNode(value string) error {
	if !patternNode.MatchString(value) {
		return errNotNode
	}
	return nil
}

// CheckHANode checks the name of a node with an optional priority.
func CheckHANode(value string) error {
	if !patternHANode.MatchString(value) {
		return errNotHANode
	}
	return nil
}
