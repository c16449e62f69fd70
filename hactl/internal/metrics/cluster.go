// Package metrics has what a monitoring system learns about a cluster: the verdict of
// "ha-manager status --check", and the metrics. It reads nothing itself.
package metrics

import (
	"slices"

	"pveha/cfgparse/risks"
	"pveha/hactl/delay"
	"pveha/internal/ha"
)

// Cluster is the status as one node sees it.
type Cluster struct {
	Node    string // that sees it
	Quorate bool
	// Damaged describes each status file that cannot be parsed. With ManagerDamaged nothing is known
	// of the master, of fencing, and of the states of nodes and services.
	Damaged        []string
	ManagerDamaged bool
	Master         string // the current or the last one; "": there has been none
	MasterSign     Sign
	Fencing        string // armed, standby, disarming, disarmed, unknown
	Outage         string // how far a shutdown of the whole cluster is, or the start after it; "": there is none
	KeepsGuards    bool   // the master says which services are guarded
	IgnoredRules   int
	Nodes          []Node
	Services       []Service
	// Waiting has the nodes that start no guest while those in Answer are offline.
	Waiting []string
	Answer  ha.Answer
	// Twice and Strays describe the guests that run on two nodes, and on one that lacks their configuration.
	Twice, Strays []string
	Risks         *risks.File // the accepted warnings; nil: none
}

// Sign is the last sign of life of a daemon: the time in its status.
type Sign struct {
	Given bool
	Age   int64 // seconds
	Old   bool  // the daemon is dead or hangs
	Early bool  // the clocks of the nodes differ
}

func (s Sign) alive() bool { return s.Given && !s.Old }

// Node is a node of the cluster.
type Node struct {
	Name     string
	Online   bool         // it is a member now
	State    ha.NodeState // as the master sees it; "": not known
	Services int          // that keep it busy
	LRM      *LRM         // nil: the master does not know the node yet
}

// LRM is the status of a node's LRM.
type LRM struct {
	State   ha.LRMState
	Mode    ha.LRMMode
	Sign    Sign
	Damaged bool
}

// holdsWatchdog is true also if the clock of the node is ahead, for which "status" says "standby".
func (l *LRM) holdsWatchdog() bool {
	return l.Sign.alive() && (l.State == ha.LRMActive || l.State == ha.LRMMaintenance)
}

// Service is a resource, or an entry of the master.
type Service struct {
	SID       ha.SID
	Node      string // "": not known
	State     string // as "status" shows it
	Unguarded bool
	// WaitsFor is set while its guest is down and waits, which it has done for Waited seconds.
	WaitsFor ha.WaitKind
	Waited   int64
	Delay    delay.Delay // for any reason
	Ailing   bool        // its health check fails
}

// notFound is the state of a resource that has no guest.
const notFound = "not found"

// serviceStates are the states that "status" shows, each with what it means for a check. Those that
// pass by themselves are OK.
var serviceStates = map[string]Level{
	"started": OK, "stopped": OK, "disabled": OK, "ignored": OK, "ignore": OK,
	"queued": OK, "starting": OK, "stopping": OK, "deleting": OK, "clearing error flag": OK,
	"request_start": OK, "request_start_balance": OK, "request_stop": OK, "migrate": OK, "relocate": OK,
	"freeze": Warning, notFound: Warning,
	"error": Critical, "fence": Critical, "recovery": Critical, "waiting for proof": Critical,
	"unknown": Unknown,
}

// inUse reports whether there is a service that needs a master. Without one the daemons may rest.
func (c *Cluster) inUse() bool {
	return slices.ContainsFunc(c.Services, func(s Service) bool { return s.State != "ignored" && s.State != notFound })
}

func (c *Cluster) disarmed() bool {
	return c.Fencing == string(ha.Disarming) || c.Fencing == string(ha.Disarmed)
}

// dependsOn reports whether a node has services that HA is to keep running.
func (c *Cluster) dependsOn(n Node) bool { return n.Services > 0 && !c.disarmed() }

// exposed reports whether a service runs and would not be recovered without a device or a person.
// On its way up each service is unguarded for a moment, and all are while the stack is disarmed.
func (c *Cluster) exposed(s Service) bool {
	return s.Unguarded && s.State == "started" && !c.disarmed()
}
