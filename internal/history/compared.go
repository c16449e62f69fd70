package history

import "pveha/internal/ha"

// Compared is the result of comparing the decisions in one status of a Perl master with those of
// pve-ha-go. A decision is a change that either master makes to a service, a node or the disarm
// state.
type Compared struct {
	Same int `json:"same,omitempty"`
	// Unseen counts the decisions that were not compared, by the reason.
	Unseen        map[string]int `json:"unseen,omitempty"`
	Differences   []Difference   `json:"differences,omitempty"`
	Recoveries    []Recovery     `json:"recoveries,omitempty"`
	Interventions []Intervention `json:"interventions,omitempty"`
}

// Difference is a decision that a pve-ha-go master would have made differently.
type Difference struct {
	Subject string `json:"subject"`
	Before  string `json:"before"`
	Perl    string `json:"perl"`
	Native  string `json:"ours"`
	// Kind and Why are "" for a difference of no listed kind.
	Kind string `json:"kind,omitempty"`
	Why  string `json:"why,omitempty"`
}

// Recovery is the end of a node's outage. Its times count from when the node was seen to leave.
type Recovery struct {
	Node string     `json:"node"`
	SIDs []ha.SID   `json:"resources"`
	Perl ha.Seconds `json:"perl_seconds"`
	// Native is the estimated recovery time if all nodes ran pve-ha-go.
	Native ha.Seconds `json:"our_seconds"`
	// NativeAtMost is the estimate for the case that a node that rebooted had been cut off rather
	// than crashed. Release 0.18 does not record it.
	NativeAtMost ha.Seconds `json:"our_seconds_at_most,omitempty"`
	// Method is the fencing method that a pve-ha-go master would have used. It is "" if the node
	// would have restarted the guests itself.
	Method string `json:"our_proof,omitempty"`
	// Restarted means that the Perl stack has started the guests on the same node again.
	Restarted bool `json:"restarted,omitempty"`
	// SinceQuorum means that the times count from when the observer's node got quorum.
	SinceQuorum bool `json:"since_quorum,omitempty"`
	// Ago is how long before the event the Perl stack ended the outage. The event is recorded only when the
	// forecast has ended too. Release 0.19 does not record it.
	Ago ha.Seconds `json:"seconds_ago,omitempty"`
}

// Intervention is a [Recovery] by the Perl stack for which pve-ha-go would have needed an
// administrator.
type Intervention struct {
	Node        string            `json:"node"`
	SIDs        []ha.SID          `json:"resources"`
	Perl        ha.Seconds        `json:"perl_seconds"`
	SinceQuorum bool              `json:"since_quorum,omitempty"`
	Cause       InterventionCause `json:"cause"`
	Confirm     []string          `json:"confirm"`               // the nodes that would have had to be confirmed off
	Ago         ha.Seconds        `json:"seconds_ago,omitempty"` // as in a [Recovery]
}

// InterventionCause is why an administrator would have been needed.
type InterventionCause string

// The causes.
const (
	Unprotected InterventionCause = "unguarded"    // a guest may have run without a watchdog
	TwoQuorums  InterventionCause = "two-quorums"  // the lost node may have had quorum too
	AbsentNodes InterventionCause = "node-awaited" // offline nodes may have had newer files
)
