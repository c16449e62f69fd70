package whatif

import (
	"slices"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// Event is what a report is about.
type Event string

// The events.
const (
	Failure     Event = "failure"
	Maintenance Event = "maintenance"
	Reboot      Event = "reboot"
	Edit        Event = "change" // of the configuration
)

// Report says what would happen to the services. Scripts read its JSON form.
type Report struct {
	Event  Event    `json:"event"`
	Failed []string `json:"failed"` // the nodes that fail, reboot or go into maintenance, sorted
	// Quorate is true if the remaining nodes have enough votes, with those of a QDevice. Without
	// quorum no service is recovered.
	Quorate     bool `json:"quorate"`
	Votes       int  `json:"votes"`
	VotesNeeded int  `json:"votes_needed"`
	// Seconds count from a failure until nothing changes any more, without the time that guests take.
	Seconds  int64      `json:"seconds"`
	Services []Change   `json:"services"`
	Nodes    []NodeLoad `json:"nodes"` // all remaining nodes
	// Fencing says how each failed node would be fenced. It is empty without quorum, and while the stack
	// is disarmed.
	Fencing  []fence.Estimate `json:"fencing"`
	Problems []Problem        `json:"problems"`
}

// Change is a service that would be moved or stopped.
type Change struct {
	SID   ha.SID          `json:"sid"`
	From  string          `json:"from"`
	To    string          `json:"to"`    // "" if no node is allowed
	State ha.ServiceState `json:"state"` // "" if it would leave HA
	// Lost is true if the service should be running but would not be.
	Lost bool `json:"lost"`
	// Blocked has the reason for each remaining node if the service cannot run on any
	// of them.
	Blocked []string `json:"blocked,omitempty"`
}

// Problem is something that goes wrong, or may.
type Problem struct {
	Kind Kind   `json:"kind"`
	SID  ha.SID `json:"sid,omitempty"`
	Node string `json:"node,omitempty"` // where
	// Text does not name the service, so that problems with the same text can be summed up.
	Text string `json:"text"`
	// Bound marks a [NoNode] that is meant: a strict rule binds the guest to the only node on which it can start.
	Bound bool `json:"bound,omitempty"`
}

// Kind is a kind of problem.
type Kind string

// The kinds with which the cluster does not survive an event.
const (
	NoQuorum    Kind = "no-quorum"
	NoMaster    Kind = "no-master"
	Disarmed    Kind = "disarmed"
	NoNode      Kind = "no-node"      // rules and node states leave none for the service
	NoProof     Kind = "no-proof"     // only the administrator can confirm that its guest does not run
	CannotStart Kind = "cannot-start" // it lacks something on the node that the master chooses
	CannotMove  Kind = "cannot-move"  // the same, so that it stays where it is
	NoStorage   Kind = "no-storage"   // its storage goes with the node
	AtRisk      Kind = "at-risk"      // the files speak against its start on the new node, or against its data there
	Interrupted Kind = "interrupted"  // it is down while its node reboots
	Memory      Kind = "memory"
	Conflict    Kind = "conflict" // a change puts a rule out of force
	Exposed     Kind = "exposed"  // after a change, the loss of a node is worse than before
)

// The other kinds.
const (
	Down    Kind = "down"       // the service does not run now, whatever happens
	Outside Kind = "outside-ha" // a guest that goes down with its node, as nobody asked for more
	Detour  Kind = "detour"     // it starts, after it has failed on another node
	Held    Kind = "held"       // it does not follow a new rule to a node without its replica, or one that keeps failing
	Replica Kind = "replica"    // it starts, and loses data
	Unsure  Kind = "unknown"    // whether it would start
	Better  Kind = "better"     // under a master of the Perl stack: what pve-ha-go would do
)

// Fatal reports whether a problem of this kind means that the cluster does not survive the event.
func (k Kind) Fatal() bool {
	return !slices.Contains([]Kind{Down, Outside, Detour, Held, Replica, Unsure, Better}, k)
}

// Survived reports whether every HA guest that runs now would run afterwards, as far as is known,
// and have its memory.
func (r *Report) Survived() bool {
	return r.Quorate && !slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind.Fatal() })
}

// AllRun reports whether, beyond that, no service is down already.
func (r *Report) AllRun() bool {
	return r.Survived() &&
		!slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind == Down }) &&
		!slices.ContainsFunc(r.Services, func(c Change) bool { return c.Lost })
}

func (r *Report) note(kind Kind, sid ha.SID, node, text string) {
	r.Problems = append(r.Problems, Problem{Kind: kind, SID: sid, Node: node, Text: text})
}
