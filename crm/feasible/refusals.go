package feasible

import (
	"slices"

	"pveha/internal/platform"
)

// Refusal is a condition under which Proxmox VE is certain to refuse a start or a move. Only these
// conditions give a guest the verdict [No], which makes the master avoid the node.
type Refusal struct {
	Name    string // in the JSON form of a reason
	Subject Subject
	When    string // for the documentation
	// Source is the file below PVE/ and the function that refuses: in qemu-server 9.2.6, pve-container 6.1.10,
	// pve-storage 9.1.7, pve-guest-common 6.0.2, pve-common 9.2.1 or pve-network 1.3.0.
	Source string
	text   string
}

// rule is an index of [Refusals].
type rule int

const (
	storageMissing rule = iota
	storageDisabled
	storageElsewhere
	storageInactive
	wrongContent
	diskLeftBehind
	localPath
	localImage
	foreignVolume
	linkedClone
	snapshotLive
	snapshotStuck
	jobRemoved
	jobFails
	mappingMissing
	mappingElsewhere
	mappedLive
	pciLive
	pciTaken
	zoneElsewhere
	bridgeMissing
	tooManyCPUs
	machineTooNew
	stateLive
	clipboardLive
	replicaLive
	sharedMemory
	isTemplate
	fileMissing
)

const (
	vmVolumes   = "QemuMigrate.pm `scan_local_volumes`"
	allVolumes  = vmVolumes + ", LXC/Migrate.pm `phase1`"
	vmMigration = "QemuMigrate.pm `prepare`"
	mappings    = "QemuServer/PCI.pm `parse_hostpci`, USB.pm `parse_usb_device`, Mapping/Dir.pm `find_on_current_node`"
)

// Refusals is the table of these rules.
var Refusals = [...]Refusal{
	storageMissing: {
		"storage-missing", Storage, "its storage is not in storage.cfg", "Storage.pm `storage_config`",
		"storage '%s' does not exist",
	},
	storageDisabled: {
		"storage-disabled", Storage, "its storage is disabled", "Storage.pm `storage_check_enabled`",
		"storage '%s' is disabled",
	},
	storageElsewhere: {
		"storage-elsewhere", Storage, "`nodes` of its storage leaves out the node", "Storage.pm `storage_check_node`",
		"storage '%s' is not enabled there",
	},
	storageInactive: {
		"storage-inactive", Storage, "the node's LRM finds that the storage has failed, or pvestatd has reported only other storages for a minute", "Storage.pm `activate_storage`",
		"storage '%s' is not active there",
	},
	wrongContent: {
		"content", Storage, "`content` of the storage does not allow its disk or ISO image",
		"QemuServer.pm `check_volume_storage_type`, LXC.pm `__mountpoint_mount`, LXC/Migrate.pm `prepare`",
		"storage '%s' does not allow the content '%s'",
	},
	diskLeftBehind: {
		"local-disk", Storage, "after a failure: a disk is on local storage, and no job replicates it to the node", "Storage/Plugin.pm `activate_volume`",
		"its disk on storage '%s' is local, and has no replica%s",
	},
	localPath: {
		"local-path", Storage, "in a move: a device or bind mount lacks `shared=1`, or it has the CD drive of its node", vmVolumes + ", LXC/Migrate.pm `prepare`",
		"a migration refuses %s of %s, which is not marked as shared",
	},
	localImage: {
		"local-image", Storage, "in a move: a CD image is on local storage, also in a snapshot", vmVolumes,
		"a migration refuses the local CD image of %s%s",
	},
	foreignVolume: {
		"foreign-volume", Storage, "in a move: a local disk belongs to another {guest}", allVolumes,
		"a migration refuses the local disk of %s, which belongs to {guest} %s",
	},
	linkedClone: {
		"linked-clone", Storage, "in a move: a local disk is a linked clone", allVolumes,
		"a migration refuses %s, which is a linked clone on the local storage '%s'",
	},
	snapshotLive: {
		"snapshot-live", Storage, "in a live migration: a local disk has a snapshot, and is not replicated to the node", vmVolumes,
		"it cannot migrate while it runs: its disk on the local storage '%s' has a snapshot, and is not replicated to that node",
	},
	snapshotStuck: {
		"snapshot", Storage, "in a move: a local disk has a snapshot, and is neither on ZFS or Btrfs nor a qcow2 file that holds its snapshots", allVolumes,
		"a migration cannot copy its snapshots on the local storage '%s'",
	},
	jobRemoved: {
		"replication-removed", Storage, "in a move of a {VM}: its replication job to the node is being removed", vmMigration,
		"a migration is refused while its replication job to that node is being removed",
	},
	jobFails: {
		"replication-fails", Storage, "in a move: its replication job to the node cannot run", "QemuConfig.pm and LXC/Config.pm `get_replicatable_volumes`",
		"a migration begins with its replication, which cannot run: %s",
	},
	mappingMissing:   {"mapping-missing", Device, "its resource mapping does not exist", mappings, "the %s mapping '%s' does not exist"},
	mappingElsewhere: {"mapping-elsewhere", Device, "the mapping has no entry for the node", mappings, "the %s mapping '%s' has no entry there"},
	mappedLive: {
		"mapped-live", Device, "in a live migration: it has a mapped device or directory that is not `live-migration-capable`", vmMigration,
		"it cannot migrate while it runs, because of %s",
	},
	pciLive: {
		"pci-live", Device, "in a live migration: it has a PCI device by its address", "QEMU, hw/vfio/migration.c `vfio_block_migration`",
		"it cannot migrate while it runs, because of %s",
	},
	pciTaken: {
		"pci-taken", Device, "only in predictions: running {VMs} hold all devices of its PCI mapping on the node", "QemuServer/PCI.pm `reserve_pci_usage`",
		"the pci mapping '%s' has no free device there: it is used by %s",
	},
	zoneElsewhere: {
		"zone", Network, "the zone of its vnet leaves out the node", "Network/SDN/Zones.pm `tap_plug`",
		"zone '%s' of vnet '%s' does not include that node",
	},
	bridgeMissing: {"bridge", Network, "the node lacks its bridge", "Network.pm `read_bridge_mtu`", "there is no bridge '%s'"},
	tooManyCPUs: {
		"cpus", CPU, "a {VM} has more CPUs than the node", "QemuServer.pm `config_to_command`",
		"it has %d CPUs, and that node only %d",
	},
	machineTooNew: {
		"machine", CPU, "in a move: its machine version is 10.0 or later, and the node has Proxmox VE 8", "QemuServer.pm `config_to_command`",
		"that node has Proxmox VE %s, whose QEMU is too old for its machine version %s",
	},
	stateLive: {
		"state-live", Setting, "in a live migration: it has `amd-sev`, `intel-tdx` or `ivshmem`", vmMigration + "; with `force`, QEMU",
		"it cannot migrate while it runs, because of %s",
	},
	clipboardLive: {
		"clipboard-live", Setting, "in a live migration: it has `clipboard=vnc`, and a machine version before 10.1 or Proxmox VE 8", vmMigration,
		"it cannot migrate while it runs, because of its VNC clipboard",
	},
	replicaLive: {
		"replica-live", Storage, "in a live migration outside HA: it has replication jobs, but none to the node", "API2/Qemu.pm `migrate_vm`",
		"while it runs, it can migrate only to a target of its replication jobs",
	},
	sharedMemory: {
		"ivshmem", Device, "in a move outside HA: it has `ivshmem`", vmMigration,
		"a migration refuses its shared memory (ivshmem)",
	},
	isTemplate: {
		"template", Setting, "only in predictions of a start: the {guest} is a template", "QemuServer.pm `vm_start`, API2/LXC/Status.pm `vm_start`",
		"it is a template",
	},
	fileMissing: {
		"file-missing", Storage, "the node's LRM does not find its ISO image, hook script, bind mount or device",
		"Storage/Plugin.pm `activate_volume`, QemuServer.pm `config_to_command`, GuestHelpers.pm `check_hookscript`, LXC.pm `__mountpoint_mount`, LXC/Tools.pm `get_device_mode_and_rdev`",
		"%s of %s does not exist there",
	},
}

// ownDefects are the rules that apply on every node until the administrator corrects a configuration.
var ownDefects = []rule{storageMissing, wrongContent, mappingMissing, isTemplate}

// IsOwnDefect reports whether the guest cannot start on any node, whatever else is repaired.
func (a Answer) IsOwnDefect() bool { return slices.ContainsFunc(ownDefects, a.isRefusedBy) }

// LacksDisks reports whether the guest cannot start because its disks are on another node.
func (a Answer) LacksDisks() bool {
	return a.isRefusedBy(diskLeftBehind) || a.LeavesData && a.isRefusedBy(storageElsewhere)
}

func (a Answer) isRefusedBy(by rule) bool {
	return slices.ContainsFunc(a.Reasons, func(r Reason) bool { return r.Rule == Refusals[by].Name })
}

// refuse gives the verdict [No].
func (k *check) refuse(by rule, args ...any) {
	r := Refusals[by]
	k.add(Reason{Verdict: No, Subject: r.Subject, Rule: r.Name, Text: platform.Sprintf(r.text, args...)})
}
