// Package metrics derives the data for monitoring systems from a snapshot: the result of "ha-manager
// status --check", and the metrics. It does no I/O.
package metrics

import (
	"maps"
	"slices"

	"pveha/cfgparse/risks"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// Monitor evaluates a snapshot for monitoring.
type Monitor struct {
	*snapshot.Snapshot
	Risks *risks.File // the accepted warnings
	// LacksSpace means that the disk under the pmxcfs of this node is full or nearly full.
	LacksSpace bool

	nodes    []node
	services []snapshot.Service
}

// NewMonitor evaluates the members of the cluster, and the nodes that only the master still knows.
func NewMonitor(s *snapshot.Snapshot, accepted *risks.File) *Monitor {
	c := &Monitor{Snapshot: s, Risks: accepted, services: s.ServiceList()}
	for _, name := range s.WithWaiting(slices.AppendSeq(s.ManagedNodes(), maps.Keys(s.Online))) {
		n := node{Name: name, Online: s.Online[name], State: s.Manager.NodeStatus[name], Services: s.ActiveServices(name)}
		if _, listed := s.Members[name]; len(s.Members) > 0 && !listed && n.Services == 0 {
			continue // the node was deleted, but an idle master never removes it from its status
		}
		if _, managed := s.Manager.NodeStatus[name]; managed {
			lrm := s.LRM(name)
			n.LRM = &lrmStatus{LRMStatus: lrm, heartbeat: c.heartbeatAt(name, lrm.Timestamp), Damaged: s.LRMDamaged(name)}
		}
		c.nodes = append(c.nodes, n)
	}
	return c
}

func (c *Monitor) heartbeatAt(node string, written ha.Epoch) heartbeat {
	if written == 0 {
		return heartbeat{}
	}
	age := c.Freshness(node, written)
	return heartbeat{Given: true, Age: c.StatusAge(node, written), Old: age == snapshot.OldStatus, Early: age == snapshot.DriftStatus}
}

// masterNode returns the current or the last master, or "" if there has been none.
func (c *Monitor) masterNode() string {
	if !c.HasMaster() {
		return ""
	}
	return c.Manager.MasterNode
}

func (c *Monitor) masterHeartbeat() heartbeat {
	if !c.HasMaster() {
		return heartbeat{}
	}
	return c.heartbeatAt(c.Manager.MasterNode, c.Manager.Timestamp)
}

// misplaced describes the guests that run twice, and those that run once on a node without their configuration.
func (c *Monitor) misplaced() (twice, strays []string) {
	for _, m := range c.Alarms.Misplaced {
		if m.Twice {
			twice = append(twice, m.Where())
		} else {
			strays = append(strays, m.Where())
		}
	}
	return twice, strays
}

// heartbeat is the last sign of life of a daemon: the time in its status.
type heartbeat struct {
	Given bool
	Age   int64 // seconds
	Old   bool  // the daemon is dead or hangs
	Early bool  // the clocks of the nodes differ
}

func (s heartbeat) alive() bool { return s.Given && !s.Old }

// node is a node of the cluster.
type node struct {
	Name     string
	Online   bool         // it is a member now
	State    ha.NodeState // as the master sees it; "": not known
	Services int          // that keep it busy
	LRM      *lrmStatus   // nil: the master does not know the node yet
}

// lrmStatus is the status of a node's LRM.
type lrmStatus struct {
	*ha.LRMStatus
	heartbeat heartbeat
	Damaged   bool
}

// holdsWatchdog is true also if the clock of the node is ahead, for which "status" says "standby".
func (l *lrmStatus) holdsWatchdog() bool {
	return l.heartbeat.alive() && (l.State == ha.LRMActive || l.State == ha.LRMMaintenance)
}

// notFound is the state of a resource that has no guest.
const notFound = "not found"

// serviceStates maps each state that "status" shows to its check level. Transient states are OK.
var serviceStates = map[string]Level{
	"started": OK, "stopped": OK, "disabled": OK, "ignored": OK, "ignore": OK,
	"queued": OK, "starting": OK, "stopping": OK, "deleting": OK, "clearing error flag": OK,
	"request_start": OK, "request_start_balance": OK, "request_stop": OK, "migrate": OK, "relocate": OK,
	"freeze": Warning, notFound: Warning,
	"error": Critical, "fence": Critical, "recovery": Critical, "waiting for proof": Critical,
	"unknown": Unknown,
}

// inUse reports whether there is a service that needs a master. Without one the daemons may be idle.
func (c *Monitor) inUse() bool {
	return slices.ContainsFunc(c.services, func(s snapshot.Service) bool { return s.State != "ignored" && s.State != notFound })
}

func (c *Monitor) disarmed() bool {
	return c.FencingState() == string(ha.Disarming) || c.FencingState() == string(ha.Disarmed)
}

// dependsOn reports whether a node has services that HA is to keep running.
func (c *Monitor) dependsOn(n node) bool { return n.Services > 0 && !c.disarmed() }

// runsUnprotected reports whether a service runs without watchdog protection, so that its recovery would
// need a fence device or the administrator. It excludes the expected cases: a service that is still
// starting, and a disarmed stack.
func (c *Monitor) runsUnprotected(s snapshot.Service) bool {
	return c.Manager.TracksProtection() && s.Status.State != "" && !s.Status.Guarded && s.State == "started" && !c.disarmed()
}
