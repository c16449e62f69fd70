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
	CauseStart       Cause = "start"        // another node was better when it was to start
	CauseFailedStart Cause = "failed-start" // it did not start on its node
	CauseMaintenance Cause = "maintenance"  // its node went into maintenance
	CauseReturn      Cause = "return"       // the node that it had left for that is back
	CauseRule        Cause = "rule"         // a rule forbids its node, or a new one prefers another
	CauseFailback    Cause = "failback"     // a node with a higher priority can take it
	CauseFound       Cause = "found"        // the master did not move it, and found its guest there
)

// Choice is why a node was chosen and not another.
type Choice string

// The choices.
const (
	ChoiceOnly      Choice = "only"      // no other node could take it
	ChoicePreferred Choice = "preferred" // a rule for nodes prefers it
	ChoiceTogether  Choice = "together"  // a service is there with which it has to stay
	ChoiceApart     Choice = "apart"     // the others have services from which it is kept apart
	ChoiceFewest    Choice = "fewest"    // it had the fewest guests
	ChoiceLoad      Choice = "load"      // it had the best score for its load
	ChoiceTarget    Choice = "target"    // the service was being migrated there
	ChoiceReturn    Choice = "return"    // the service had left it for its maintenance
)

// Reason is why the master sends a service to a node.
type Reason struct {
	Cause  Cause  `json:"cause"`
	From   string `json:"from"`
	Choice Choice `json:"choice,omitempty"` // "": the cause names the node
	// Rules are the IDs of the rules behind the cause or the choice.
	Rules []string `json:"rules,omitempty"`
	// Leader is the service for which the command or the balance was, if this one only follows it.
	Leader ha.SID `json:"leader,omitempty"`
	// Imbalance is that of the nodes before the move, and as expected after it, from 0 to 1.
	Imbalance []float64 `json:"imbalance,omitempty"`
	// Passed has the first of the nodes that rules and load would have taken before this one.
	Passed []Passed `json:"passed,omitempty"`
}

// Passed is a node that does not suit a guest.
type Passed struct {
	Node string `json:"node"`
	Why  string `json:"why"` // a clause in which "it" is the guest, and "there" the node
}

// Fence records how the fencing of a node was confirmed.
type Fence struct {
	Proof string `json:"proof"` // a fence.Method
}

// Action is the end of a command for a guest.
type Action struct {
	Order  ha.ServiceState `json:"order"`
	Target string          `json:"target,omitempty"`
	Code   ha.ExitCode     `json:"code"`
	Lock   string          `json:"lock,omitempty"`  // of the guest, if that prevented the command
	Again  bool            `json:"again,omitempty"` // the guest to start had been running, and had ended
	Own    bool            `json:"own,omitempty"`   // the LRM has ordered it itself, as its node goes down
}

// Shutdown is the end of a node that was asked for.
type Shutdown struct {
	Reboot bool              `json:"reboot,omitempty"`
	Policy ha.ShutdownPolicy `json:"policy,omitempty"`
}
