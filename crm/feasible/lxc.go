package feasible

import (
	"slices"
	"strconv"
	"strings"

	"pveha/internal/guestconf"
)

// portableLXC are the keys, without "lxc.", that refer to nothing outside the container (lxc.container.conf(5)). Each includes
// the keys below it.
var portableLXC = strings.Fields(`apparmor.allow_incomplete apparmor.allow_nesting apparmor.raw arch autodev cap
	cgroup.cpu cgroup.devices cgroup.memory cgroup.pids cgroup2.cpu cgroup2.devices cgroup2.memory cgroup2.pids
	environment group hook.version init log.level mount.auto prlimit pty.max signal start sysctl tty.max uts.name`)

// standardProfiles are the AppArmor profiles that LXC generates or installs.
var standardProfiles = strings.Fields(`generated unchanged unconfined lxc-container-default lxc-container-default-cgns
	lxc-container-default-with-mounting lxc-container-default-with-nesting`)

// virtualFileSystems have no source on the node.
var virtualFileSystems = strings.Fields("cgroup cgroup2 devpts mqueue proc sysfs tmpfs")

// isBelow reports whether a name is one of the parents, or continues one of them after the separator.
func isBelow(name, separator string, parents []string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool { return strings.HasPrefix(name+separator, parent+separator) })
}

// lxcSetting checks a line that pve-container passes on to LXC.
func (k *check) lxcSetting(key, value string) {
	switch name := strings.TrimPrefix(key, "lxc."); {
	case value == "": // it clears the setting
	case isBelow(name, ".", portableLXC):
	case name == "apparmor.profile" && slices.Contains(standardProfiles, value):
	case name == "mount.entry":
		k.mountEntry(key, guestconf.ParseMountEntry(value))
	case name == "idmap":
		if !usesDefaultIDs(value) {
			k.local(Setting, "its setting '%s' needs entries in /etc/subuid or /etc/subgid there", key)
		}
	default:
		k.local(Setting, "its setting '%s' may need something of the node", key)
	}
}

// usesDefaultIDs reports whether a value of lxc.idmap stays within the IDs that every node delegates to root.
func usesDefaultIDs(value string) bool {
	const firstID, idCount = 100000, 65536
	fields := strings.Fields(value)
	if len(fields) != 4 {
		return false
	}
	first, err1 := strconv.ParseUint(fields[2], 10, 32)
	count, err2 := strconv.ParseUint(fields[3], 10, 32)
	return err1 == nil && err2 == nil && first >= firstID && first+count <= firstID+idCount
}

// mountEntry checks lxc.mount.entry. A missing source is no refusal, because a hook of LXC may create it.
func (k *check) mountEntry(key string, entry guestconf.MountEntry) {
	file, isReported := k.host(k.To).conditions.Files[entry.Path]
	switch {
	case entry.Path == "" && (entry.Bind || slices.Contains(virtualFileSystems, entry.Type)):
	case entry.Path == "":
		k.local(Setting, "its setting '%s' may need something of the node", key)
	case entry.Optional && (strings.HasPrefix(entry.Path, "/dev/") || isInterchangeable(entry.Path)):
	case file.Fault != "":
		k.risk(Setting, "%s of %s does not exist there", entry.Path, key)
	case !servesAnyGuest(entry.Path, isReported):
		k.local(Setting, "%s of %s is a path of its own node", entry.Path, key)
	}
}
