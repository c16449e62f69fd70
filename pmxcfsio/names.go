package pmxcfsio

import (
	"fmt"
	"path"
	"strings"
)

// The files of the HA stack.
const (
	ResourcesFile     = "ha/resources.cfg"
	GroupsFile        = "ha/groups.cfg"
	RulesFile         = "ha/rules.cfg"
	FenceFile         = "ha/fence.cfg"
	FenceOptionsFile  = "ha/fence-options.cfg" // the Perl stack does not have it
	PoliciesFile      = "ha/go-policies.cfg"   // the same
	RisksFile         = "ha/go-risks.cfg"      // the same
	RollCallFile      = "ha/go-roll-call"      // the same
	ManagerStatusFile = "ha/manager_status"
	CommandsFile      = "ha/crm_commands"
	DatacenterFile    = "datacenter.cfg"
	CorosyncFile      = "corosync.conf"
)

// haFolder has most of these files. lrmStatus is in the folder of each node.
const (
	haFolder  = "ha"
	lrmStatus = "lrm_status"
)

// LRMStatusFile returns the status file of a node's LRM.
func LRMStatusFile(node string) string { return "nodes/" + node + "/" + lrmStatus }

// ConfirmedFile returns the file that answers the roll call in the name of a node that is off.
func ConfirmedFile(node string) string { return "ha/go-confirmed-" + node }

// The locks of the HA stack.
const (
	ManagerLock  = "ha_manager_lock"  // for [FS.NodeLock]
	TakeoverLock = "ha_takeover_lock" // the same; held while a CRM replaces a lost master
	HADomain     = "ha"               // for [FS.Domain]
)

// AgentLock returns the lock of a node's LRM.
func AgentLock(node string) string { return "ha_agent_" + node + "_lock" }

// DomainLock returns the lock that [FS.Domain] takes. Use it with [FS.NodeLock] only for [Lock.Stamp].
func DomainLock(name string) string { return "domain-" + name }

// LockPath returns the folder of a lock. It exists while the lock is held.
func LockPath(name string) string { return lockFolder + "/" + name }

// GuestType is a type of guest. Except for "qemu", it also names the folder of their
// configurations.
type GuestType string

// The types in the guest list.
const (
	GuestQemu   GuestType = "qemu"
	GuestLXC    GuestType = "lxc"
	GuestOpenVZ GuestType = "openvz"
	GuestUnit   GuestType = "unit" // only in [Guests.Units]
	GuestIP     GuestType = "ip"   // the same
)

// UnitFolder is the folder of a node that has a file for each systemd unit and each address that the node owns.
const UnitFolder = "units"

// UnitFile returns that file. It is empty. The slash of an address is a plus sign there.
func UnitFile(node, unit string) string {
	return "nodes/" + node + "/" + UnitFolder + "/" + strings.ReplaceAll(unit, "/", "+") + ".conf"
}

// GuestFile returns the configuration file of a guest.
func GuestFile(node string, t GuestType, id uint32) string {
	folder := string(t)
	if t == GuestQemu {
		folder = "qemu-server"
	}
	return fmt.Sprintf("nodes/%s/%s/%d.conf", node, folder, id)
}

// isGuestFile reports whether a file is the configuration of a VM or a container.
func isGuestFile(name string) bool {
	vm, _ := path.Match("nodes/*/qemu-server/*.conf", name) // the patterns are valid
	ct, _ := path.Match("nodes/*/lxc/*.conf", name)
	return vm || ct
}
