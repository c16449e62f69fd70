package rationale

import (
	"errors"

	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// ErrNotManaged means that a service is not configured.
var ErrNotManaged = errors.New("not managed by HA")

// ErrNotTakenUp means that no master manages a configured service yet.
var ErrNotTakenUp = errors.New("configured, and not taken up by a master yet")

// Explanation describes why a service is on its node, with the arguments for and against every
// node. Its texts are complete sentences without a full stop.
type Explanation struct {
	SID     ha.SID          `json:"sid"`
	State   ha.ServiceState `json:"state"`
	Request ha.RequestState `json:"request"`
	Node    string          `json:"node"`
	Target  string          `json:"target,omitempty"` // of a move that is under way
	// Choice is the node that the master would choose now. It equals Node if there is no reason to
	// move, and is "" if no node is allowed.
	Choice    string                  `json:"choice"`
	Scheduler placement.SchedulerMode `json:"scheduler"`
	Because   []string                `json:"because"` // why it is on Node, the main reason first
	Nodes     []Verdict               `json:"nodes"`   // usable nodes first, best first
	Moves     []string                `json:"moves"`   // what would move it away
	Notes     []string                `json:"notes"`   // warnings of the scheduler, and rules in conflict
	// Fencing is how Node would be fenced. It is nil if that is unknown or the stack is disarmed.
	Fencing *fence.Estimate `json:"fencing"`
	// Unprotected means that the service is not watchdog-protected, so its recovery needs a fencing
	// confirmation from a device or the administrator. AwaitsConfirmation means that Node is lost and
	// the service is waiting for that confirmation.
	Unprotected        bool `json:"unguarded,omitempty"`
	AwaitsConfirmation bool `json:"waiting_for_proof,omitempty"`
	// Since is when the service got this state on this node, in seconds since 1970. Only the
	// history knows that, so it is for the caller to fill in.
	Since ha.Epoch `json:"since,omitempty"`
	// NextTry is when a retry policy takes the service out of the state error, 0 if it does not.
	NextTry ha.Epoch `json:"next_try,omitempty"`
	// Remedies are the sentences that may name a command, before they were rendered.
	Remedies []remedy.Remedy `json:"-"`
}

// Sentence returns the text of a sentence for the explanation, and adds it to Remedies.
func (e *Explanation) Sentence(sentence remedy.Remedy) string {
	e.Remedies = append(e.Remedies, sentence)
	return sentence.String()
}

// Verdict is the assessment of one node for the service.
type Verdict struct {
	Node   string       `json:"node"`
	State  ha.NodeState `json:"state"`
	Usable bool         `json:"usable"` // the service could start there by rules and node state
	Rank   int          `json:"rank"`   // among the preferred nodes, from 1; 0 for the others
	Score  *float64     `json:"score"`  // lower is better; nil when the node takes no services
	Says   []string     `json:"says"`   // by rules and the state of the node
	// Refused is why the master would refuse a command to move the service there, "" if it
	// would not.
	Refused string `json:"refused,omitempty"`
	// Start is whether the guest could start on this node after a recovery. The caller fills it in.
	Start *feasible.Answer `json:"start,omitempty"`
}
