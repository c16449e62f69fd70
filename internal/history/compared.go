package history

import "pveha/internal/ha"

// Compared is how the decisions in one status of a Perl master compare with ours. A decision is a change of a
// service, of a node or of the disarm, by either master.
type Compared struct {
	Same int `json:"same,omitempty"`
	// Unseen counts the decisions that were not compared, by the reason.
	Unseen      map[string]int `json:"unseen,omitempty"`
	Differences []Difference   `json:"differences,omitempty"`
	Recoveries  []Recovery     `json:"recoveries,omitempty"`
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

// Recovery is the fencing of a node. Its times count from when the node was seen to leave.
type Recovery struct {
	Node string   `json:"node"`
	SIDs []ha.SID `json:"resources"`
	Perl ha.Epoch `json:"perl_seconds"`
	// Ours is for a cluster in which all nodes have switched.
	Ours ha.Epoch `json:"our_seconds"`
}
