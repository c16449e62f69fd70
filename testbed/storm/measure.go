package storm

import (
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// Measure plays a scenario to its end, whichever invariants break. The measurement begins at the event
// "measure", or else with the first event.
func Measure(h *scenario.Scenario) (*measure.Measurement, error) { return MeasureWith(h, nil) }

// MeasureWith is [Measure] with a bystander on every node.
func MeasureWith(h *scenario.Scenario, bystander cluster.Bystander) (*measure.Measurement, error) {
	m, _, err := measureAndAudit(h, bystander)
	return m, err
}

// MeasureAndAudit is [Measure], and also returns the first violation of each invariant by either stack. It does not
// check the history.
func MeasureAndAudit(h *scenario.Scenario) (*measure.Measurement, []invariants.Violation, error) {
	return measureAndAudit(h, nil)
}

func measureAndAudit(h *scenario.Scenario, bystander cluster.Bystander) (*measure.Measurement, []invariants.Violation, error) {
	c, err := newSimulation(h)
	if err != nil {
		return nil, nil, err
	}
	c.Bystander = bystander
	c.SkipsRecorders = true
	meter := c.audit.StartMeter()
	if len(h.Events) > 0 {
		c.Loop.At(h.Events[0].At, meter.Restart)
	}
	r, err := c.play()
	if err != nil {
		return nil, nil, err
	}
	if r.Violation != nil { // a daemon has panicked
		return nil, nil, r.Violation
	}
	return meter.Result, r.PerlFaults, nil // a measurement lists all violations there
}
