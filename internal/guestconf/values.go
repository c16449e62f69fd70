package guestconf

import (
	"slices"
	"strings"
)

// IsTrue reports whether a value is one of the words for true.
func IsTrue(value string) bool {
	return slices.Contains([]string{"1", "on", "yes", "true"}, strings.ToLower(value))
}

// Options parses a property string of the form "VALUE,key=value". names[0] is the default key, which
// receives the value without a key. The remaining names are aliases of the default key.
func Options(text string, names ...string) map[string]string {
	found := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		key, value, named := strings.Cut(strings.TrimSpace(part), "=")
		switch {
		case key == "":
		case !named && len(names) > 0:
			found[names[0]] = key
		case slices.Contains(names, key):
			found[names[0]] = value
		default:
			found[key] = value
		}
	}
	return found
}

// volumeNames are the settings that name a volume, by the type of the guest.
var volumeNames = map[string][]string{
	"vm": strings.Fields("cdrom efidisk ide sata scsi tpmstate unused virtio vmstate"),
	"ct": strings.Fields("mp rootfs unused"),
}

// IsVolume reports whether a key of a guest of the type "vm" or "ct" names a volume.
func IsVolume(guestType, key string) bool { return slices.Contains(volumeNames[guestType], Name(key)) }

// Volume is a disk, an image, a file or a path that a setting names.
type Volume struct {
	ID            string // "none" for an empty drive; "" if the setting is not understood
	Storage, File string // "" for a path, and for an empty drive
	CD            bool
	Shared        bool // it is a path that is declared to exist on all nodes
	Replicate     bool
	Cache         string // of a VM's disk
	MountPoint    string // in a container
}

// ParseVolume parses a setting that names a volume.
func ParseVolume(key, value string) Volume {
	options := Options(value, "file", "volume")
	v := Volume{ID: options["file"], Cache: options["cache"], MountPoint: options["mp"]}
	v.CD = options["media"] == "cdrom" || key == "cdrom"
	v.Shared = strings.HasPrefix(v.ID, "/") && IsTrue(options["shared"])
	v.Replicate = options["replicate"] == "" || IsTrue(options["replicate"])
	if v.ID == "" || v.ID == "none" || v.IsPath() {
		return v
	}
	var named bool
	if v.Storage, v.File, named = strings.Cut(v.ID, ":"); !named {
		v.Storage, v.File = "local", v.ID
	}
	return v
}

// IsPath reports whether the volume is a device or directory of the node, or the node's CD drive.
func (v Volume) IsPath() bool { return v.ID == "cdrom" || strings.HasPrefix(v.ID, "/") }
