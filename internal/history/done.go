package history

import "pveha/internal/ha"

// Cause is why a service moves.
type Cause string

// The causes.
const (
	CauseUnknown     Cause = "unknown"
	CauseRecovery    Cause = "recovery"     // its node was fenced
	CauseCommand     Cause = "command"      // the administrator or a program asked for it
	CauseBalance     Cause = "balance"      // the nodes were loaded unevenly
	CauseSpread      Cause = "spread"       // a spread policy had too many members on its node
	CauseStart       Cause = "start"        // another node was better when it was to start
	CauseFailedStart Cause = "failed-start" // it did not start on its node
	CauseFault       Cause = "fault"        // its node has lost its network link or its storage, or cannot run guests
	CauseMaintenance Cause = "maintenance"  // its node went into maintenance
	CauseReturn      Cause = "return"       // its previous node is back from maintenance
	CauseRule        Cause = "rule"         // a rule forbids its node, or a new one prefers another
	CauseFailback    Cause = "failback"     // a node with a higher priority can take it
	CauseFound       Cause = "found"        // the master did not move it, and found its guest there
)

// Choice is why a node was chosen and not another.
type Choice string

// The choices.
const (
	ChoiceOnly      Choice = "only"      // no other node could take it
	ChoicePreferred Choice = "preferred" // a node affinity rule prefers the node
	ChoiceTogether  Choice = "together"  // the node has a service with positive affinity to this one
	ChoiceApart     Choice = "apart"     // the other nodes have services with negative affinity to this one
	ChoiceFewest    Choice = "fewest"    // the node had the fewest guests
	ChoiceLoad      Choice = "load"      // the node had the best load score
	ChoiceSpread    Choice = "spread"    // the node had the fewest members of its spread policy
	ChoiceMemory    Choice = "memory"    // the node that would have been chosen had too little free memory
	ChoiceTarget    Choice = "target"    // the service was being migrated there
	ChoiceDisks     Choice = "disks"     // a recovery had left the local disks of the guest there
	ChoiceReturn    Choice = "return"    // the service had left it for its maintenance
)

// Reason is why the master sends a service to a node.
type Reason struct {
	Cause  Cause  `json:"cause"`
	From   string `json:"from"`
	Choice Choice `json:"choice,omitempty"` // "": the cause names the node
	// Rules are the IDs of the rules behind the cause or the choice.
	Rules []string `json:"rules,omitempty"`
	// Policy is the ID of the spread policy behind the cause or the choice.
	Policy string `json:"policy,omitempty"`
	// Leader is set if this service only follows another one. It is the service that the command, the
	// load balancer or the fault moved.
	Leader ha.SID `json:"leader,omitempty"`
	// Imbalance holds the load imbalance before the move and the expected imbalance after it, each
	// from 0 to 1.
	Imbalance []float64 `json:"imbalance,omitempty"`
	// Fault says what the node lacks, as a clause. It is set with [CauseFault].
	Fault string `json:"fault,omitempty"`
	// Drained is set with [CauseCommand] if a drain was moving the service. It is the node of that drain.
	Drained string `json:"drained,omitempty"`
	// Passed lists the first few nodes that ranked higher by rules and load, but were unsuitable.
	Passed []Passed `json:"passed,omitempty"`
}

// Passed is a node that does not suit a guest.
type Passed struct {
	Node string `json:"node"`
	Why  string `json:"why"` // a clause in which "it" is the guest, and "there" the node
}

// Fence records how the fencing of a node was confirmed.
type Fence struct {
	Method string `json:"proof"` // a fence.Method
}

// Action is the result of a command that an LRM executed for a guest.
type Action struct {
	Command ha.ServiceState `json:"order"`
	Target  string          `json:"target,omitempty"`
	Code    ha.ExitCode     `json:"code"`
	Lock    string          `json:"lock,omitempty"`  // of the guest, if that prevented the command
	Again   bool            `json:"again,omitempty"` // a restart of a guest that had been running
	Own     bool            `json:"own,omitempty"`   // issued by the LRM itself because its node is shutting down
	// Remains says why the service could still write after its stop, if that prevented the command.
	Remains string `json:"remains,omitempty"`
	// TaskError is the error of the task of a move. With the code for success, the configuration has moved nevertheless.
	TaskError string `json:"task_error,omitempty"`
}

// Shutdown describes a requested shutdown or reboot of a node.
type Shutdown struct {
	Reboot bool              `json:"reboot,omitempty"`
	Policy ha.ShutdownPolicy `json:"policy,omitempty"`
}
