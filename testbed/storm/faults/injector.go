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

	faultsEndedAt     time.Duration // when the last period without faults began
	recoveryCheckedAt time.Duration // see checkAndHelp
	unfinishedEvents  int           // see later
	trialFaultsOver   bool          // the fault of "leave-at" and what follows it have happened
	drains            drainUnit
	// Ended means that an event has ended the run before the end of the scenario.
	Ended bool
	// Placements are the commands that put the guests where they ran at the end of each period without faults.
	Placements []scenario.Event
}

// NewInjector returns an injector whose events report to the audit of the cluster.
func NewInjector(c *cluster.Cluster, a *invariants.Audit) *Injector {
	return &Injector{Cluster: c, audit: a}
}

// Schedule arranges for all events of the scenario to happen.
func (in *Injector) Schedule() error {
	for _, e := range in.Scenario.Events {
		do, err := in.event(e)
		if err != nil {
			return err
		}
		in.Loop.At(e.At, func() {
			in.Logf("===", "%s", e)
			do()
		})
	}
	return nil
}

// NoteFault reports a fault of the node itself to the audit, and returns the node.
func (in *Injector) NoteFault(n *cluster.Node, lasts time.Duration) *cluster.Node {
	in.audit.Suffers(n, lasts)
	return n
}
