package pmxcfsio

import (
	"path"

	"pveha/internal/store"
)

// The files of the HA stack.
const (
	ResourcesFile     = store.ResourcesFile     // ha/resources.cfg
	GroupsFile        = store.GroupsFile        // ha/groups.cfg
	RulesFile         = store.RulesFile         // ha/rules.cfg
	FenceFile         = store.FenceFile         // ha/fence.cfg
	FenceOptionsFile  = store.FenceOptionsFile  // ha/fence-options.cfg; the Perl stack does not have it
	PoliciesFile      = store.PoliciesFile      // ha/go-policies.cfg; the same
	RisksFile         = store.RisksFile         // ha/go-risks.cfg; the same
	BarrierFile       = store.BarrierFile       // ha/go-roll-call; the same
	ManagerStatusFile = store.ManagerStatusFile // ha/manager_status
	CommandsFile      = store.CommandsFile      // ha/crm_commands
	DatacenterFile    = store.DatacenterFile    // datacenter.cfg
	CorosyncFile      = store.CorosyncFile      // corosync.conf
)

// haDir has most of these files. lrmStatus is in the directory of each node.
const (
	haDir     = "ha"
	lrmStatus = "lrm_status"
)

// LRMStatusFile returns the status file of a node's LRM.
func LRMStatusFile(node string) string { return store.LRMStatusFile(node) }

// ConfirmedFile returns the file that answers the sync barrier in the name of a node that is off.
func ConfirmedFile(node string) string { return store.ConfirmedFile(node) }

// The locks of the HA stack.
const (
	ManagerLock  = store.ManagerLock  // for [FS.NodeLock]
	TakeoverLock = store.TakeoverLock // the same; held while a CRM replaces a lost master
	HADomain     = store.HADomain     // for [FS.Domain]
)

// AgentLock returns the lock of a node's LRM.
func AgentLock(node string) string { return store.AgentLock(node) }

// DomainLock returns the lock that [FS.Domain] takes. Use it with [FS.NodeLock] only for [Lock.Stamp].
func DomainLock(name string) string { return store.DomainLock(name) }

// LockPath returns the directory of a lock. It exists while the lock is held.
func LockPath(name string) string { return store.LockPath(name) }

// UnitDir is the directory of a node that has a file for each systemd unit and each address that the node owns.
const UnitDir = store.UnitDir

// UnitFile returns that file. It is empty. The slash of an address is a plus sign there.
func UnitFile(node, unit string) string { return store.UnitFile(node, unit) }

// GuestFile returns the configuration file of a guest.
func GuestFile(node string, t GuestType, id uint32) string {
	return store.GuestFile(node, store.GuestType(t), id)
}

// isGuestFile reports whether a file is the configuration of a VM or a container.
func isGuestFile(name string) bool {
	vm, _ := path.Match("nodes/*/qemu-server/*.conf", name) // the patterns are valid
	ct, _ := path.Match("nodes/*/lxc/*.conf", name)
	return vm || ct
}
