package ha

// LockMigrate is the lock in the configuration of a guest that is being moved. It moves with the
// configuration, and only the task on the source removes it.
const LockMigrate = "migrate"

// Migration is an LRM's record of a migration to or from its node. The record is stored in the LRM
// status, so it survives a reboot, and is kept until the migration has been cleaned up. The fields
// are sorted by their JSON keys.
type Migration struct {
	From string `json:"from"`
	// Paused means that the VM was paused on its source, and so is to stay paused.
	Paused bool `json:"paused,omitempty"`
	// ResumeOn names the target if it has to resume a VM that it finds paused. The source sets it when it sees the VM run,
	// and withdraws it when its task has succeeded. In the record of the target it is the conclusion of that node.
	ResumeOn string `json:"resume,omitempty"`
	// Void means that the QEMU on this node must not be resumed. The source may not have handed the guest
	// over, and may have continued writing to its disks.
	Void bool `json:"void,omitempty"`
}

// ArrivesAt reports whether a live migration may bring the guest to a node, or may have brought it. A
// pve-ha-go master keeps the target while it fences the source.
func (s *ServiceStatus) ArrivesAt(node string) bool {
	return node != "" && s.Target == node && s.Node != node && (s.State == Migrate || s.State == Fence || s.State == Recovery)
}
