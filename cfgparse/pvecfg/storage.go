package pvecfg

import (
	"slices"
	"strings"

	"pveha/cfgparse"
)

// The types of storage of Proxmox VE 8.4 to 9.3. Any other is a plugin, whose code may declare it shared.
var (
	alwaysShared = strings.Fields("cephfs cifs drbd glusterfs iscsi iscsidirect nfs nvmeof pbs rbd zfs")
	mayBeShared  = strings.Fields("btrfs dir esxi lvm")
	neverShared  = strings.Fields("lvmthin zfspool")
)

// contentTypes are those of the same releases.
var contentTypes = strings.Fields("backup ct-vol images import iso none rootdir snippets vm-state vm-vol vztmpl")

// UnknownContent returns a word of a list that is no content type, or "".
func UnknownContent(list string) string {
	for _, word := range cfgparse.SplitList(list) {
		if !slices.Contains(contentTypes, word) {
			return word
		}
	}
	return ""
}

// IsPlugin reports whether the type of a storage is none of the known ones.
func (s Section) IsPlugin() bool {
	return !slices.Contains(alwaysShared, s.Kind) && !slices.Contains(mayBeShared, s.Kind) && !slices.Contains(neverShared, s.Kind)
}

// Shared reports whether all nodes are known to see the same volumes on a storage.
func (s Section) Shared() bool {
	return slices.Contains(alwaysShared, s.Kind) || s.Flag("shared") && !slices.Contains(neverShared, s.Kind)
}

// EnabledOn reports whether a node may use a storage. The storage "local" cannot be limited to some nodes (pve-storage,
// Storage/Plugin.pm parse_config).
func (s Section) EnabledOn(node string) bool {
	if s.Kind == "" || s.Flag("disable") {
		return false
	}
	return s.ID == "local" || s.Get("nodes") == "" || slices.Contains(s.List("nodes"), node)
}

// UsesKernelRBD reports whether the kernel's Ceph client maps a volume on a storage, given the type of the guest ("vm" or
// "ct") and the key of the volume. It maps a raw TPM state even without the option krbd (qemu-server, start_swtpm).
func (s Section) UsesKernelRBD(guestType, key string) bool {
	needsDevice := guestType == "ct" || strings.HasPrefix(key, "tpmstate")
	return s.Kind == "rbd" && (s.Flag("krbd") || needsDevice)
}
