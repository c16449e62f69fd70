package store

import (
	"fmt"
	"strings"
)

// The files of the HA stack.
const (
	ResourcesFile     = "ha/resources.cfg"
	GroupsFile        = "ha/groups.cfg"
	RulesFile         = "ha/rules.cfg"
	FenceFile         = "ha/fence.cfg"
	FenceOptionsFile  = "ha/fence-options.cfg" // the Perl stack does not have it
	FenceStateFile    = "ha/go-fence-state"    // the same
	PoliciesFile      = "ha/go-policies.cfg"   // the same
	RisksFile         = "ha/go-risks.cfg"      // the same
	ShutdownUserFile  = "ha/go-shutdown-user"  // the same; who has asked for the last shutdown of the cluster
	BarrierFile       = "ha/go-roll-call"      // the same
	DrainFile         = "ha/go-drain"          // the same
	LastDrainFile     = "ha/go-drain-last"     // the same; the record of the run that has ended last
	DrainCancelFile   = "ha/go-drain-cancel"   // the same; it has the ID of a run that is to be canceled
	ManagerStatusFile = "ha/manager_status"
	CommandsFile      = "ha/crm_commands"
	DatacenterFile    = "datacenter.cfg"
	UserFile          = "user.cfg" // only its pools are read
	CorosyncFile      = "corosync.conf"
)

// WatchdogProfileFile has the name of the cluster's watchdog profile. The Perl stack does not have it.
const WatchdogProfileFile = "ha/go-watchdog-profile"

// LRMStatusFile returns the status file of a node's LRM.
func LRMStatusFile(node string) string { return "nodes/" + node + "/lrm_status" }

// ConfirmedFile returns the file that answers the sync barrier in the name of a node that is off.
func ConfirmedFile(node string) string { return "ha/go-confirmed-" + node }

// FenceChecksFile returns the file with the answers that a node has had from the fence devices.
func FenceChecksFile(node string) string { return "ha/go-fence-checks-" + node }

// The locks of the HA stack.
const (
	ManagerLock  = "ha_manager_lock"  // for [Locks.NodeLock]
	TakeoverLock = "ha_takeover_lock" // the same; held while a CRM replaces a lost master
	DrainLock    = "go_drain_lock"    // the same; held while [DrainFile] is changed
	HADomain     = "ha"               // for [Locks.Domain]
)

// AgentLock returns the lock of a node's LRM.
func AgentLock(node string) string { return "ha_agent_" + node + "_lock" }

// DomainLock returns the lock that [Locks.Domain] takes. Use it with [Locks.NodeLock] only for [Lock.Stamp].
func DomainLock(name string) string { return "domain-" + name }

// LockDir has a directory for each lock.
const LockDir = "priv/lock"

// LockPath returns the directory of a lock. It exists while the lock is held.
func LockPath(name string) string { return LockDir + "/" + name }

// UnitDir is the directory of a node that has a file for each systemd unit and each address that the node owns.
const UnitDir = "units"

// UnitFile returns that file. It is empty. The slash of an address is a plus sign there.
func UnitFile(node, unit string) string {
	return "nodes/" + node + "/" + UnitDir + "/" + strings.ReplaceAll(unit, "/", "+") + ".conf"
}

// GuestFile returns the configuration file of a guest.
func GuestFile(node string, t GuestType, id uint32) string {
	dir := string(t)
	if t == GuestQemu {
		dir = "qemu-server"
	}
	return fmt.Sprintf("nodes/%s/%s/%d.conf", node, dir, id)
}
