package feasible

import "pveha/internal/ha"

// Advisor answers questions about the requirements and the state of guests. No safety rule depends
// on the answers. [*Cluster] implements Advisor and documents its methods.
type Advisor interface {
	Ask(q Question) Answer
	WhyMayRun(sid ha.SID, node string, since ha.Epoch) string
	Inactive(sid ha.SID, node string) []string
	Dependencies(q Question) []Dependency
	FreeMemory(node string) (bytes int64, known bool)
	MemoryNeed(sid ha.SID, home string) int64
	InNodeReport(sid ha.SID, node string) bool
	Spent() bool
}

// Advisors is the part of the master's environment that provides an [Advisor].
type Advisors interface {
	// Advisor returns an advisor for one round. The advisor reads its data on demand.
	Advisor() Advisor
}
