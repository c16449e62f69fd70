package history

import "pveha/internal/ha"

// Compared is how the decisions in one status of a Perl master compare with ours. A decision is a change of a
// service, of a node or of the disarm, by either master.
type Compared struct {
	Same int `json:"same,omitempty"`
	// Unseen counts the decisions that were not compared, by the reason.
	Unseen        map[string]int `json:"unseen,omitempty"`
	Differences   []Difference   `json:"differences,omitempty"`
	Recoveries    []Recovery     `json:"recoveries,omitempty"`
	Interventions []Intervention `json:"interventions,omitempty"`
}

// Difference is a decision that our master would have taken otherwise.
type Difference struct {
	Subject string `json:"subject"`
	Before  string `json:"before"`
	Perl    string `json:"perl"`
	Ours    string `json:"ours"`
	// Kind and Why are "" for a difference of no listed kind.
	Kind string `json:"kind,omitempty"`
	Why  string `json:"why,omitempty"`
}

// Recovery is the end of a node's outage. Its times count from when the node was seen to leave.
type Recovery struct {
	Node string   `json:"node"`
	SIDs []ha.SID `json:"resources"`
	Perl ha.Epoch `json:"perl_seconds"`
	// Ours is for a cluster in which all nodes have switched.
	Ours ha.Epoch `json:"our_seconds"`
	// OursAtMost applies if a node that has booted again had not crashed, but was cut off. Records of 0.18 lack it.
	OursAtMost ha.Epoch `json:"our_seconds_at_most,omitempty"`
	// Proof is how our master would have fenced the node. It is "" if the node would have started the guests itself.
	Proof string `json:"our_proof,omitempty"`
	// Restarted means that the Perl stack has started the guests on the same node again.
	Restarted bool `json:"restarted,omitempty"`
	// SinceQuorum means that the times count from when the observer's node got quorum.
	SinceQuorum bool `json:"since_quorum,omitempty"`
}

// Intervention is a [Recovery] of the Perl stack for which ours would have needed an administrator.
type Intervention struct {
	Node        string            `json:"node"`
	SIDs        []ha.SID          `json:"resources"`
	Perl        ha.Epoch          `json:"perl_seconds"`
	SinceQuorum bool              `json:"since_quorum,omitempty"`
	Cause       InterventionCause `json:"cause"`
	Confirm     []string          `json:"confirm"` // the nodes that would have had to be confirmed off
}

// InterventionCause is why an administrator would have been needed.
type InterventionCause string

// The causes.
const (
	Unguarded   InterventionCause = "unguarded"    // a guest may have run without a watchdog
	TwoQuorums  InterventionCause = "two-quorums"  // the lost node may have had quorum too
	AbsentNodes InterventionCause = "node-awaited" // offline nodes may have had newer files
)
