package guestconf

import (
	"path"
	"slices"
	"strings"
)

// IsLXC reports whether pve-container passes a setting on to LXC. Such a key may be repeated, and its value may be empty.
func IsLXC(key string) bool { return strings.HasPrefix(key, "lxc.") }

// MountEntry is the value of lxc.mount.entry, a line in the format of fstab (lxc.container.conf(5)).
type MountEntry struct {
	Path     string // on the node; "" if the source is not a path there
	Type     string
	Bind     bool
	Optional bool // the container also starts without it
}

// ParseMountEntry parses the value of lxc.mount.entry.
func ParseMountEntry(value string) MountEntry {
	fields := append(strings.Fields(value), "", "", "", "")
	options := strings.Split(fields[3], ",")
	entry := MountEntry{Type: fields[2], Optional: slices.Contains(options, "optional")}
	entry.Bind = slices.Contains(options, "bind") || slices.Contains(options, "rbind")
	isOnNode := path.IsAbs(fields[0]) && !slices.Contains(options, "relative")
	if isOnNode {
		entry.Path = path.Clean(strings.ReplaceAll(fields[0], `\040`, " "))
	}
	return entry
}
