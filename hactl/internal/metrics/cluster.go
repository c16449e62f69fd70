// Package metrics derives the data for monitoring systems from a snapshot: the result of "ha-manager
// status --check", and the metrics. It does no I/O.
package metrics

import (
	"maps"
	"slices"
	"sync"

	"pveha/hactl/doctor"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// Monitor presents the facts and the findings of package doctor for monitoring.
type Monitor struct {
	*doctor.Facts

	signals  func() []doctor.Signal
	nodes    []node
	services []snapshot.Service
}

// NewMonitor evaluates the members of the cluster, and the nodes that only the master still knows.
func NewMonitor(facts *doctor.Facts, command doctor.Command) *Monitor {
	s := facts.Snapshot
	c := &Monitor{Facts: facts, services: s.ServiceList()}
	c.signals = sync.OnceValue(func() []doctor.Signal { return facts.Signals(command) })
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
	return heartbeat{Given: true, Age: c.StatusAge(node, written), Old: age == snapshot.OldStatus}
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

// recoveringStates are those of the services of a lost node.
var recoveringStates = []string{"fence", "recovery", "waiting for proof"}

// serviceStates has each state that "status" shows.
var serviceStates = append([]string{
	"started", "stopped", "disabled", "ignored", "ignore", "queued", "starting", "stopping", "deleting", "clearing error flag",
	"request_start", "request_start_balance", "request_stop", "migrate", "relocate", "freeze", notFound, "error", "unknown",
}, recoveringStates...)

// runsUnprotected reports whether a service runs without watchdog protection, so that its recovery would
// need a fence device or the administrator. It excludes the expected cases: a service that is still
// starting, and a disarmed stack.
func (c *Monitor) runsUnprotected(s snapshot.Service) bool {
	return c.Manager.TracksProtection() && s.Status.State != "" && !s.Status.Guarded && s.State == "started" && !c.IsDisarmed()
}
