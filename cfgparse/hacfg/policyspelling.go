package hacfg

import (
	"slices"
	"strings"
	"unicode"

	"pveha/cfgparse"
	"pveha/internal/when"
)

// PolicyDurations are the properties of policies that are numbers of seconds.
var PolicyDurations = []string{"timeout", "silence", "move-after", "pause", "max-pause"}

// policySpelling returns a property as the command writes it, from any spelling that the command takes.
// What it does not know stays as it is, for the checks.
func policySpelling(key, value string) (string, string) {
	if key == "resources" {
		key = "services"
	}
	switch {
	case key == "services", key == "after":
		items := cfgparse.SplitList(strings.Join(strings.FieldsFunc(value, unicode.IsSpace), ","))
		for i, item := range items {
			items[i] = LowerType(item)
		}
		if len(items) > 0 {
			value = strings.Join(items, ",")
		}
	case key == "all", key == "disable":
		if on, known := cfgparse.ParseBool(value); known {
			value = map[bool]string{true: "1", false: "0"}[on]
		}
	case slices.Contains(PolicyDurations, key):
		value, _ = when.Seconds(value)
	}
	return key, value
}

// LowerType returns the ID of a service with its type in lower case: vm:101 for VM:101. The ID may follow a node and a slash.
// A time in that place has no type, and stays as it is.
func LowerType(sid string) string {
	before, name, typed := strings.Cut(sid, ":")
	start := strings.LastIndexByte(before, '/') + 1
	typ := before[start:]
	if !typed || strings.IndexFunc(typ, unicode.IsLetter) != 0 {
		return sid
	}
	return before[:start] + strings.ToLower(typ) + ":" + name
}
