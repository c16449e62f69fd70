package faults

import (
	"time"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// Injector carries out the events of a scenario in a cluster.
type Injector struct {
	*cluster.Cluster
	audit *invariants.Audit

	faultsEndedAt    time.Duration // when the last period without faults began
	unfinishedEvents int           // see later
	trialFaultsOver  bool          // the fault of "leave-at" and what follows it have happened
	drains           drainUnit
	// Awaited is the text for which the event "await" is waiting, or "".
	Awaited string
	// Delay is the time for which such events have waited. It postpones the later events and the end.
	Delay time.Duration
	// Ended means that an event has ended the run before the end of the scenario.
	Ended bool
	// Placements are the commands that put the guests where they ran at the end of each period without faults.
	Placements []scenario.Event
}

// NewInjector returns an injector whose events report to the audit of the cluster.
func NewInjector(c *cluster.Cluster, a *invariants.Audit) *Injector {
	return &Injector{Cluster: c, audit: a}
}

// NoteFault reports a fault of the node itself to the audit, and returns the node.
func (in *Injector) NoteFault(n *cluster.Node, lasts time.Duration) *cluster.Node {
	in.audit.Suffers(n, lasts)
	return n
}
