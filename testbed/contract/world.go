package contract

import (
	"pveha/crm"
	"pveha/internal/ha"
	"pveha/lrm"
)

// World is a cluster whose environments are tested. It runs no daemons; the suite does
// what daemons would do.
//
// A new world has three nodes or more. All are on, connected, and have a working
// cluster file system. All locks are free, no status file exists, and no command is
// pending. [Services], [Rules] and [Groups] are configured, the guests that should run
// are running, the guest [LockedGuest] is locked, and there is no datacenter.cfg.
type World interface {
	// Nodes returns the names of the nodes, sorted.
	Nodes() []string
	// CRM and LRM return the environment of a daemon. It is the same in every call.
	CRM(node string) crm.Env
	LRM(node string) lrm.Env
	// Advance advances the time on all nodes by some seconds. Watchdogs may expire
	// meanwhile.
	Advance(seconds int64)
	// Slack returns by how many seconds a world in real time may be late. It is zero
	// for simulated time.
	Slack() int64
	// Took runs f as a part of a daemon's round and returns how long it takes, in
	// seconds. A simulated clock may stand still during f.
	Took(clock ha.Clock, f func()) int64
	// Queue appends a line to the CRM commands, like the command line.
	Queue(line string)
	// Set puts a node into a condition, or ends it. If the world does not support the
	// condition, the error is errors.ErrUnsupported.
	Set(c Condition, node string, on bool) error
	// Resets returns how often a node was reset by its watchdog. If the world does not
	// know, the error is errors.ErrUnsupported.
	Resets(node string) (int, error)
	// Lacks returns what Set and Resets do not support, with the reason. The suite
	// skips the clauses that need it, after checking that this is true.
	Lacks() map[Condition]string
}

// Condition is a fault or a special state of a node.
type Condition string

// The conditions.
const (
	// CutOff: no network. The node has no quorum, and the other nodes do not see it.
	CutOff Condition = "cut off"
	// NoFiles: the node can neither read nor write the cluster file system.
	NoFiles Condition = "no files"
	// Stale: the node cannot update its view of the cluster file system.
	Stale Condition = "stale"
	// PoweredOff: the node is off, and its watchdog no longer runs.
	PoweredOff Condition = "powered off"
	// ShuttingDown and Rebooting: the node is shutting down; in the second case it will
	// come back.
	ShuttingDown Condition = "shutting down"
	Rebooting    Condition = "rebooting"
	// Reset: the node was reset by its watchdog. This cannot be set; the suite uses
	// Resets.
	Reset Condition = "reset"
)

var conditions = []Condition{CutOff, NoFiles, Stale, PoweredOff, ShuttingDown, Rebooting, Reset}

// LockedGuest is the service with a locked guest, and GuestLock its lock.
const (
	LockedGuest = ha.SID("vm:103")
	GuestLock   = "backup"
)

// Services returns the configured services of a new world. Every guest exists.
func Services(nodes []string) map[ha.SID]ha.ServiceConfig {
	return map[ha.SID]ha.ServiceConfig{
		"vm:101": {
			Node: nodes[0], State: ha.RequestStarted, Failback: true, AutoRebalance: true,
			MaxRestart: ha.DefaultMaxRestart, MaxRelocate: ha.DefaultMaxRelocate,
		},
		"ct:102": {
			Node: nodes[1], State: ha.RequestStopped, Failback: false,
			MaxRestart: 2, MaxRelocate: 3,
		},
		LockedGuest: {
			Node: nodes[2], State: ha.RequestDisabled, Failback: true, AutoRebalance: true, Group: "both",
			MaxRestart: ha.DefaultMaxRestart, MaxRelocate: 0,
		},
	}
}

// Rules and Groups are the files rules.cfg and groups.cfg of a new world. Their nodes
// need not exist.
const (
	Rules = `node-affinity: home
	nodes node1:2,node2
	resources vm:101

resource-affinity: apart
	affinity negative
	resources ct:102,vm:101

`
	Groups = `group: both
	nodes node1,node2:1
	nofailback 1

`
)
