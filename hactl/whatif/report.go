package whatif

import (
	"slices"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/remedy"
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
	// Seconds is the time from the failure until the cluster has settled, excluding the time that
	// guests take to start or move.
	Seconds  int64      `json:"seconds"`
	Services []Change   `json:"services"`
	Nodes    []NodeLoad `json:"nodes"` // all remaining nodes
	// Fencing says how each failed node would be fenced. It is empty without quorum, and while the stack
	// is disarmed.
	Fencing  []fence.Estimate `json:"fencing"`
	Problems []Problem        `json:"problems"`
	// LosesQDevice means that the quorum would end only because the QDevice runs inside the cluster.
	LosesQDevice bool `json:"-"`
	// DelaysOthers means that a guest which is being moved or started on another node may have to wait for Seconds too.
	DelaysOthers bool `json:"-"`

	staying  []ha.SID        // the guests that would still be on those nodes when they go down
	storages storageProblems // from [Model.examineStorages]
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

// Problem is something that would or might go wrong.
type Problem struct {
	Kind Kind   `json:"kind"`
	SID  ha.SID `json:"sid,omitempty"`
	Node string `json:"node,omitempty"` // the node on which the problem occurs
	// Storage is set if the problem is whether that storage can do without the nodes.
	Storage string `json:"storage,omitempty"`
	// Text does not name the service, so that problems with the same text can be grouped.
	Text string `json:"text"`
	// Name is set if the problem is an estimate. With that name, an administrator can overrule it for one drain.
	Name string `json:"name,omitempty"`
	// Bound marks a [NoNode] problem as intended: a strict rule binds the guest to the only node on
	// which it can start.
	Bound bool `json:"bound,omitempty"`
	// Absent is a node that could take the guest of a [NoNode] or [CannotStart] problem, or one of those that cause a [Memory]
	// problem, if it were not in maintenance, offline or unfit.
	Absent string `json:"absent,omitempty"`
	// Unreported marks an [Unsure] problem whose cause is that its node has not published something.
	Unreported bool `json:"-"`
	// ReplicaTime is the time of the replica in a [Replica] problem, if that is known.
	ReplicaTime ha.Epoch `json:"replica_time,omitempty"`
	// Remedy is Text before it was rendered, in a [NeedsConfirmation] problem. In a problem with a Storage, it is
	// advice for that cause, if there is any.
	Remedy remedy.Remedy `json:"-"`
}

// Kind is a kind of problem.
type Kind string

// The fatal kinds, which mean that the cluster does not survive the event.
const (
	NoQuorum          Kind = "no-quorum"
	NoMaster          Kind = "no-master"
	Disarmed          Kind = "disarmed"
	NoNode            Kind = "no-node"      // rules and node states leave no node for the service
	NeedsConfirmation Kind = "no-proof"     // only the administrator can confirm that the guest has stopped
	CannotStart       Kind = "cannot-start" // the chosen node lacks something that the guest needs
	CannotMove        Kind = "cannot-move"  // the move would fail, so the guest stays where it is
	NoStorage         Kind = "no-storage"   // the guest's storage fails together with the node
	NoFile            Kind = "no-file"      // an ISO image or a snippet is missing on shared storage, which only package doctor can see
	AtRisk            Kind = "at-risk"      // the configuration suggests that the start or the data is at risk on the new node
	Interrupted       Kind = "interrupted"  // the guest is down while its node reboots
	Memory            Kind = "memory"
	Conflict          Kind = "conflict"    // a rule would no longer be applied after the change
	Exposed           Kind = "exposed"     // after a change, the loss of a node is worse than before
	Recovering        Kind = "recovering"  // the node has to stay up while another is fenced, or its services are recovered
	OtherDrain        Kind = "other-drain" // another node has been drained, and may go down
	HungMember        Kind = "hung-member" // pmxcfs hangs on a member, so a change of the membership blocks all nodes
	CephRefuses       Kind = "ceph"        // Ceph does not let the daemons of the node stop, or does not answer
)

// The other kinds.
const (
	Down             Kind = "down"              // the service is already down, regardless of the event
	Degraded         Kind = "degraded"          // the service is paused, or a link or storage that it needs has a fault on some node
	Outside          Kind = "outside-ha"        // a guest on the node is not managed by HA
	Detour           Kind = "detour"            // the guest starts only after failing on another node
	Held             Kind = "held"              // a new rule is not followed, because the target lacks a replica or keeps failing
	Replica          Kind = "replica"           // the guest starts from a replica, and loses recent data
	LowMemory        Kind = "low-memory"        // the guests fit, but leave a node almost no memory
	UncheckedStorage Kind = "unchecked-storage" // see [Model.Unchecked]
	Unsure           Kind = "unknown"           // the outcome cannot be predicted
	Better           Kind = "better"            // under a master of the Perl stack: what pve-ha-go would do
)

// Fatal reports whether a problem of this kind means that the cluster does not survive the event.
func (k Kind) Fatal() bool {
	return !slices.Contains([]Kind{Down, Degraded, Outside, Detour, Held, Replica, LowMemory, UncheckedStorage, Unsure, Better}, k)
}

// Survived reports whether every HA guest that runs now would run afterwards, as far as is known,
// and have its memory.
func (r *Report) Survived() bool {
	return r.Quorate && !slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind.Fatal() })
}

// AllRun is like [Report.Survived], but also requires that no service is already down.
func (r *Report) AllRun() bool {
	return r.Survived() &&
		!slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind == Down }) &&
		!slices.ContainsFunc(r.Services, func(c Change) bool { return c.Lost })
}

func (r *Report) note(kind Kind, sid ha.SID, node, text string) {
	r.Problems = append(r.Problems, Problem{Kind: kind, SID: sid, Node: node, Text: text})
}
