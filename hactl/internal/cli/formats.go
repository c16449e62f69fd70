package cli

import (
	"errors"
	"fmt"
	"regexp"
)

// The formats of values. A line feed at the end of a value is allowed, as in the
// patterns of the Perl command.
var (
	CheckSID       = matching(sidPattern, "ha resource id")
	CheckSIDOrVMID = matching(`[0-9]+|`+sidPattern, "ha resource id")
	CheckNode      = matching(nodePattern, "node name")
	CheckHANode    = matching(nodePattern+`(:[0-9]+)?`, "ha node") // with an optional priority
)

const (
	sidPattern  = `[a-z]+:[^\t\n\v\f\r ]+`
	nodePattern = `[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?`
)

func matching(pattern, what string) func(string) error {
	whole := regexp.MustCompile(`^(?:` + pattern + `)\n?$`)
	return func(value string) error {
		if !whole.MatchString(value) {
			return errors.New("value does not look like a valid " + what)
		}
		return nil
	}
}

var patternConfigID = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]+\n?$`)

// CheckConfigID checks the name of a section or a property.
func CheckConfigID(value string) error {
	if !patternConfigID.MatchString(value) {
		return fmt.Errorf("invalid configuration ID '%s'", value)
	}
	return nil
}

// ResourceTypes are those that options take.
var ResourceTypes = []string{"ct", "vm"}
