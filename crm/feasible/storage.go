package feasible

import (
	"slices"
	"strings"

	"pveha/cfgparse/pvecfg"
	"pveha/internal/ha"
)

const storageFile = pvecfg.StorageFile

// holds checks that a storage's content types allow a volume, and returns false only if they
// certainly do not. Since Proxmox VE 9.3, a storage may list subtypes of "images" and "rootdir".
func (k *check) holds(s *section, v volume) bool {
	wanted := []string{"images", "vm-vol"}
	switch {
	case !k.isVM():
		wanted = []string{"rootdir", "ct-vol"}
	case strings.HasPrefix(v.File, "iso/"):
		wanted = []string{"iso"}
	case v.key == "vmstate":
		wanted = append(wanted, "vm-state")
	}
	content := s.List("content")
	if len(content) == 0 || slices.ContainsFunc(wanted, func(word string) bool { return slices.Contains(content, word) }) {
		return true
	}
	if word := pvecfg.UnknownContent(s.Get("content")); word != "" {
		k.addUnknown(Storage, "storage '%s' has the content type '%s', which is not known", s.ID, word)
		return true
	}
	k.refuse(wrongContent, s.ID, wanted[0])
	return false
}

// mayHoldDisks reports whether the content types of a storage may include the disks of guests.
func (s *section) mayHoldDisks() bool {
	content := s.List("content")
	isOther := func(word string) bool {
		return !slices.Contains([]string{"backup", "import", "iso", "none", "snippets", "vztmpl"}, word)
	}
	return s.Kind != "pbs" && (len(content) == 0 || slices.ContainsFunc(content, isOther))
}

func (s *section) shared() Verdict {
	switch {
	case s.Shared():
		return Yes
	case !s.IsPlugin():
		return No
	}
	return Unknown
}

func (k *check) unknownType(s *section) {
	k.addUnknown(Storage, "storage '%s' is of type '%s', which may or may not be shared", s.ID, s.Kind)
}

// storage returns the section of a storage, nil if there is none. "local" always exists, as a directory of each
// node (pve-storage, Storage/Plugin.pm parse_config).
func (c *Cluster) storage(id string) *section {
	s := c.file(storageFile).byID[id]
	if id == "local" && (s == nil || s.Kind != "dir" || s.Unseen || !slices.Contains([]string{"", "/var/lib/vz"}, s.Get("path"))) {
		return &section{pvecfg.Section{ID: id, Kind: "dir"}}
	}
	return s
}

// usable checks that the target node can activate a storage and its base storage, if any.
func (k *check) usable(id string) (s *section, usable bool) {
	s, enabled := k.enabled(id)
	if !enabled || !k.active(s) {
		return s, false
	}
	if id, _, _ := strings.Cut(s.Get("base"), ":"); id != "" {
		base, enabled := k.enabled(id)
		return s, enabled && k.active(base)
	}
	return s, true
}

// enabled checks that storage.cfg enables a storage on the target node.
func (k *check) enabled(id string) (s *section, enabled bool) {
	f, s := k.file(storageFile), k.storage(id)
	switch {
	case !k.known(Storage, f, s, id):
	case s == nil:
		k.refuse(storageMissing, id)
	case s.Flag("disable"):
		k.refuse(storageDisabled, id)
	case !s.EnabledOn(k.To):
		k.refuse(storageElsewhere, id)
	default:
		return s, true
	}
	return s, false
}

// active checks that a storage is active on the target node. A start activates the storage in the same way as
// pvestatd, so a storage that pvestatd omits counts as inactive even if the LRM finds that it works.
func (k *check) active(s *section) bool {
	_, sent := k.row(storageRow, k.To+"/"+s.ID)
	switch h := k.host(k.To); {
	case h.omits(sent), h.conditions.Storages[s.ID].Fault != "":
		k.inactive = append(k.inactive, s.ID)
		k.refuse(storageInactive, s.ID)
		return false
	case h.reported == 0:
		k.inactive = append(k.inactive, s.ID)
		k.unreported(Storage, "pvestatd does not report there which storage is active")
	}
	return true
}

// Inactive returns the storages that a guest needs and that are enabled on its node, but not known
// to be active. Shortly after a boot, they may still become active.
func (c *Cluster) Inactive(sid ha.SID, node string) []string {
	k := c.check(Question{SID: sid, From: node, To: node})
	k.settings()
	return k.inactive
}
