package decide

import (
	"cmp"
	"errors"

	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// Reader gives a round the facts that are too expensive to put into every snapshot, or that depend on the status
// as the round has decided it so far. It changes nothing in the cluster, and must not change or keep a status.
// Most rounds read nothing.
type Reader interface {
	// NodeLost reports whether an offline node has been away for long enough to be fenced.
	NodeLost(node string, status *ha.ManagerStatus) bool
	// NodeReleases returns the package versions of all nodes.
	NodeReleases() Releases
	// TargetLRM returns the status of the LRM at the target of a migration, or nil if it cannot be read. What it
	// says counts only if it was read after the source had ended, so a daemon must not use its snapshot.
	TargetLRM(t Target) *ha.LRMStatus

	// GuestFit returns whether a guest can run on a node.
	GuestFit(q feasible.Question) placement.Fit
	placement.Memory
	// SpreadGroups returns the members of the spread policies.
	SpreadGroups() placement.SpreadGroups
	// Steering returns what a drain asks of the master.
	Steering() Steering
	// RetryPolicy returns the retry policy of a service, zero for none.
	RetryPolicy(sid ha.SID) RetryPolicy
	// WhyNotStopped returns why a guest is not known to be stopped on a node since a time, or "" if it is.
	WhyNotStopped(sid ha.SID, node string, since ha.Epoch) string
	// OutagePlan returns the order in which guests stop and start with the whole cluster.
	OutagePlan(status *ha.ManagerStatus) *Waves
	// StartBlockers returns what the start of the cluster still waits for, see [Awaited].
	StartBlockers(status *ha.ManagerStatus) []string
}

// Target is the destination of a migration whose source has ended.
type Target struct {
	SID    ha.SID
	Node   string
	Fenced bool // the source was fenced, and has not handed the guest over
}

// Releases are the package versions of all nodes, or why they are not known.
type Releases struct {
	Nodes release.Cluster
	Err   error
}

// Facts is a [Reader] made of values, for tests and replays. For a missing fact it returns the value on which
// the master does least.
type Facts struct {
	Lost     map[string]bool
	Releases *Releases
	Targets  map[Target]*ha.LRMStatus
	LRMs     map[string]*ha.LRMStatus // by node, for what Targets lacks

	Fits       map[feasible.Question]placement.Fit
	Free       map[string]int64 // nil until it is read
	Needs      map[ha.SID]int64
	Spread     placement.SpreadGroups // nil until it is read
	Drain      *Steering              // nil until it is read
	Retry      map[ha.SID]RetryPolicy
	NotStopped map[ha.SID]string
	Outage     *Waves
	Blockers   []string
}

// NodeLost implements [Reader].
func (f *Facts) NodeLost(node string, _ *ha.ManagerStatus) bool { return f.Lost[node] }

// NodeReleases implements [Reader].
func (f *Facts) NodeReleases() Releases {
	if f.Releases == nil {
		return Releases{Err: errors.New("they were not read")}
	}
	return *f.Releases
}

// TargetLRM implements [Reader].
func (f *Facts) TargetLRM(t Target) *ha.LRMStatus {
	if status, known := f.Targets[t]; known {
		return status
	}
	return f.LRMs[t.Node]
}

// GuestFit implements [Reader].
func (f *Facts) GuestFit(q feasible.Question) placement.Fit { return f.Fits[q] }

// FreeMemory implements [Reader].
func (f *Facts) FreeMemory() map[string]int64 { return f.Free }

// MemoryNeed implements [Reader].
func (f *Facts) MemoryNeed(sid ha.SID) int64 { return f.Needs[sid] }

// SpreadGroups implements [Reader].
func (f *Facts) SpreadGroups() placement.SpreadGroups { return f.Spread }

// Steering implements [Reader].
func (f *Facts) Steering() Steering {
	if f.Drain == nil {
		return Steering{}
	}
	return *f.Drain
}

// RetryPolicy implements [Reader].
func (f *Facts) RetryPolicy(sid ha.SID) RetryPolicy { return f.Retry[sid] }

// WhyNotStopped implements [Reader].
func (f *Facts) WhyNotStopped(sid ha.SID, _ string, _ ha.Epoch) string {
	if why, known := f.NotStopped[sid]; known {
		return why
	}
	return "it may run"
}

// OutagePlan implements [Reader].
func (f *Facts) OutagePlan(*ha.ManagerStatus) *Waves { return cmp.Or(f.Outage, &Waves{}) }

// StartBlockers implements [Reader].
func (f *Facts) StartBlockers(*ha.ManagerStatus) []string { return f.Blockers }
