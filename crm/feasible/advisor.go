package feasible

import "pveha/internal/ha"

// Advisor knows the guests themselves. No safety rule depends on it. A [*Cluster] is one, and
// has the meaning of the methods.
type Advisor interface {
	Ask(q Question) Answer
	Unrest(sid ha.SID, node string, since ha.Epoch) string
	Inactive(sid ha.SID, node string) []string
	Spent() bool
}

// Advisors is the part of an environment that gives advice.
type Advisors interface {
	// Advisor returns one for a round. It reads nothing until it is asked.
	Advisor() Advisor
}
