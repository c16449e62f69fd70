package crm

import (
	"slices"
	"strings"
)

// withoutNotices returns the lines of a log other than those of announceDropped.
func withoutNotices(log []string) []string {
	return slices.DeleteFunc(log, func(line string) bool { return strings.Contains(line, "HA command not carried out") })
}
