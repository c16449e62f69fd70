package snapshot

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// The age of a valid status, in seconds.
const (
	MaxStatusAge   = 30 // older: the daemon is dead or hangs
	MaxStatusDrift = 2  // newer: the clocks of the nodes differ
)

// The results of [Freshness].
const (
	FreshStatus = "active"
	OldStatus   = "old timestamp - dead?"
	DriftStatus = "detected time drift!"
)

// Freshness is [Snapshot.Freshness] for a command that has read only one status, and knows nothing about clocks.
func Freshness(now time.Time, written ha.Epoch) string {
	return freshnessOf(now.Unix() - int64(written))
}

func freshnessOf(age int64) string {
	switch {
	case age > MaxStatusAge:
		return OldStatus
	case age < -MaxStatusDrift:
		return DriftStatus
	}
	return FreshStatus
}

// IsDeleted reports whether a node is known to be no longer part of the cluster. On etcd, it may be a witness by now.
func (s *Snapshot) IsDeleted(node string) bool {
	if s.Corosync.Agreed() {
		return !s.Corosync.Lists(node)
	}
	_, isListed := s.Members[node]
	return s.Quorate && len(s.Members) > 0 && !isListed
}

// ManagedNodes returns the nodes in the status of the manager, sorted. The master keeps a deleted node for an hour or
// longer. Unless it has services, it is left out on etcd, and wherever its last status would show it in maintenance.
func (s *Snapshot) ManagedNodes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Manager.NodeStatus)), func(node string) bool {
		isMisleading := s.Corosync.Agreed() || s.LRM(node).Mode == ha.ModeMaintenance
		return s.IsDeleted(node) && isMisleading && s.ActiveServices(node) == 0
	})
}

// HasMaster reports whether there is a master, or has been one.
func (s *Snapshot) HasMaster() bool {
	return s.Manager.MasterNode != "" && s.Manager.Timestamp != 0
}

// TimeLayout is the form in which "status" shows a time.
const TimeLayout = "Mon Jan _2 15:04:05 2006"

// Time formats the time of a status, in the zone of this node.
func (s *Snapshot) Time(written ha.Epoch) string {
	return time.Unix(int64(written), 0).In(s.Now.Location()).Format(TimeLayout)
}

// IsDisarmed reports whether HA is disarmed, or is being disarmed.
func (s *Snapshot) IsDisarmed() bool { return s.Manager.Disarm != nil }

// Master returns the text about the master.
func (s *Snapshot) Master() string {
	out := fmt.Sprintf("%s (%s, %s)", s.Manager.MasterNode, s.MasterState(), s.Time(s.Manager.Timestamp))
	if disarm := s.Manager.Disarm; disarm != nil {
		out += fmt.Sprintf(" - %s, resource mode: %s", disarm.State, disarm.Mode)
	}
	if crs := s.Datacenter.CRS; crs != nil && crs.Mode != "" && crs.Mode != hacfg.SchedulerBasic {
		out += fmt.Sprintf(" - %s load CRS", crs.Mode)
	}
	return out
}

// MasterState returns the state of the master. A master without services does not
// update its status, so an old one means "idle".
func (s *Snapshot) MasterState() string {
	state := s.Freshness(s.Manager.MasterNode, s.Manager.Timestamp)
	if s.Quorate && state != FreshStatus && len(s.Services) == 0 {
		return "idle"
	}
	return state
}

// IsManaged reports whether there is an active master. It holds a watchdog.
func (s *Snapshot) IsManaged() bool {
	return s.HasMaster() && s.Freshness(s.Manager.MasterNode, s.Manager.Timestamp) == FreshStatus
}

// The states of an LRM's watchdog.
const (
	WatchdogActive   = "active"
	WatchdogReleased = "released" // for a disarm
	WatchdogStandby  = "standby"
)

// LRMState returns the states of a node's LRM and of its watchdog.
func (s *Snapshot) LRMState(node string) (state, watchdog string) {
	lrm := s.LRM(node)
	if lrm.Timestamp == 0 {
		return Unknown, ""
	}
	age := s.Freshness(node, lrm.Timestamp)
	mode, inner := lrm.Mode, cmp.Or(lrm.State, "unknown")
	holds := inner == ha.LRMActive || inner == ha.LRMMaintenance
	switch {
	case age == FreshStatus && holds:
		watchdog = WatchdogActive
	case mode == ha.ModeDisarm:
		watchdog = WatchdogReleased
	default:
		watchdog = WatchdogStandby
	}
	switch {
	case s.waits(node):
		return waitingForNodes, watchdog
	case age != FreshStatus && (mode == ha.ModeMaintenance || mode == ha.ModeDisarm):
		return string(mode) + " mode", watchdog
	case age != FreshStatus:
		return age, watchdog
	case mode != "" && mode != ha.ModeActive:
		return string(mode) + " mode", watchdog
	case inner == ha.LRMWaitForAgentLock && s.ActiveServices(node) == 0 && !s.ManagerDamaged():
		return "idle", watchdog
	}
	return string(inner), watchdog
}

// The HA stacks.
const (
	GoStack   = "pve-ha-go"
	PerlStack = "perl"
)

// Stack returns the HA stack that has written the status of a node's LRM, or [Unknown].
func (s *Snapshot) Stack(node string) string {
	switch lrm := s.LRM(node); {
	case lrm.Timestamp == 0:
		return Unknown
	case lrm.Daemons() == "":
		return PerlStack
	}
	return GoStack
}

// ActiveServices counts the services that keep a node busy.
func (s *Snapshot) ActiveServices(node string) int {
	return ha.CountActiveServices(s.Manager.ServiceStatus, node)
}

// NoManager returns the reason why no CRM will execute a command, or "".
func (s *Snapshot) NoManager() string {
	switch {
	case !s.Quorate:
		return fmt.Sprintf("there is no quorum on node '%s'", s.Node)
	case !s.IsManaged() && s.Alarms.Waiting != nil:
		return "no CRM is active, and " + s.Alarms.Answer.Wait()
	case !s.HasMaster():
		return "there is no CRM master yet"
	case s.StuckLock != nil:
		return s.StuckLockSentence() + ". " + s.StuckLock.Remedy
	case !s.IsManaged():
		return fmt.Sprintf("no CRM is active: master %s", s.Master())
	case s.IsDisarmed():
		return "the HA stack is disarmed: arm it with 'ha-manager crm-command arm-ha'"
	}
	return ""
}

// ClusterText says how far the shutdown of the cluster is, or its start; "" if there is none.
func (s *Snapshot) ClusterText() string { return s.ClusterState().String() }

// ClusterState is [Snapshot.ClusterText] before it is rendered.
func (s *Snapshot) ClusterState() remedy.Remedy {
	c := s.Manager.Cluster()
	if c == nil {
		return remedy.Remedy{}
	}
	switch c.Phase {
	case ha.ClusterStopping:
		return remedy.Plain("shuts down, until " + s.Time(c.Deadline))
	case ha.ClusterOff:
		state := remedy.New("is shut down: %s starts it", remedy.ClusterStart())
		if c.AtBoot {
			state = remedy.Plain("is shut down, and starts after the next boot")
		}
		if left := s.LeftByShutdown(); left != nil {
			return remedy.New("%s; %s may still run without a watchdog", state, remedy.Text(SomeOf(left)))
		}
		return state
	case ha.ClusterWaiting:
		return remedy.Plain(fmt.Sprintf("is to start, and waits for %s until %s", strings.Join(c.Awaits, ", "), s.Time(c.Since.Add(c.Wait))))
	case ha.ClusterStarting:
		return remedy.New("starts its {guests} in their order")
	}
	return remedy.Plain(fmt.Sprintf("is in the phase '%s'", c.Phase))
}
