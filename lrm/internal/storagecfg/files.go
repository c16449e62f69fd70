package storagecfg

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"pveha/internal/guestconf"
)

// NodeFiles returns the files and devices that the next start of a guest needs, and that a node may have or lack: CD images, snippets,
// and paths. Each is a path or the ID of a volume. config is the text of the guest's configuration.
func NodeFiles(guestType, config string) (ids []string) {
	for line := range guestconf.Lines(config) {
		if line.Counts() && line.Section.Snapshot() == "" {
			ids = append(ids, filesOfSetting(guestType, line.Key, line.Value)...)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func filesOfSetting(guestType, key, value string) []string {
	switch name := guestconf.Name(key); {
	case name == "unused":
	case guestconf.IsVolume(guestType, key):
		if v := guestconf.ParseVolume(key, value); path.IsAbs(v.ID) || v.CD && strings.HasPrefix(v.File, "iso/") {
			return []string{v.ID}
		}
	case name == "hookscript":
		return []string{value}
	case name == "cicustom":
		var ids []string
		for _, id := range guestconf.Options(value) {
			ids = append(ids, id)
		}
		return ids
	case name == "dev":
		return []string{guestconf.Options(value, "path")["path"]}
	case name == "lxc.mount.entry":
		if entry := guestconf.ParseMountEntry(value); entry.Path != "" && !entry.Optional {
			return []string{entry.Path}
		}
	case name == "serial", name == "parallel":
		return []string{value}
	}
	return nil
}

// contentDirs are the default directories of the content types (pve-storage, Plugin.pm, $vtype_subdirs).
var contentDirs = map[string]string{"iso": "template/iso", "snippets": "snippets"}

// PathOfNodeFile returns where a node has one of the [NodeFiles]. It returns "" for a volume that is not a file on a storage of that
// node alone.
func PathOfNodeFile(id, node string, storages map[string]Definition) string {
	if path.IsAbs(id) {
		return id
	}
	storage, volume, _ := strings.Cut(id, ":")
	content, name, _ := strings.Cut(volume, "/")
	d, isDefined := storages[storage]
	dir := d.Directory(storage)
	switch {
	case storage == "local": // it exists without a section, and is never shared (pve-storage, Plugin.pm, parse_config)
		dir = "/var/lib/vz"
	case !isDefined, d.Shared(), d.IsPlugin(), !d.EnabledOn(node):
		return ""
	}
	if dir == "" || name == "" || contentDirs[content] == "" {
		return ""
	}
	return path.Join(dir, cmp.Or(guestconf.Options(d.Get("content-dirs"))[content], contentDirs[content]), name)
}
