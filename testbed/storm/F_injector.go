package storm

import "time"

// injector carries out the events of a history in a cluster.
type injector struct {
	*Cluster
	audit *audit

	calmSince        time.Duration // when the last period without faults began
	unfinishedEvents int           // see later
	trialFaultsOver  bool          // the fault of "leave-at" and what follows it have happened
	// ended means that an event has ended the run before the end of the history.
	ended bool
	// placements are the commands that put the guests where they ran at the end of each period without faults.
	placements []Event
}

// newInjector returns an injector whose events report to the audit of the cluster.
func newInjector(c *Cluster, a *audit) *injector { return &injector{Cluster: c, audit: a} }

// schedule arranges for all events of the history to happen.
func (c *injector) schedule() error {
	for _, e := range c.history.Events {
		do, err := c.event(e)
		if err != nil {
			return err
		}
		c.loop.At(e.At, func() {
			c.note("===", "%s", e)
			do()
		})
	}
	return nil
}

// strike reports a fault of the node itself to the audit, and returns the node.
func (c *injector) strike(n *node, lasts time.Duration) *node {
	c.audit.Suffers(n, lasts)
	return n
}
