package storm

import (
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// Measure plays a scenario to its end, whichever invariants break. The measurement begins at the event
// "measure", or else with the first event.
func Measure(h *scenario.Scenario) (*measure.Measurement, error) { return MeasureWith(h, nil) }

// MeasureWith is [Measure] with a bystander on every node.
func MeasureWith(h *scenario.Scenario, bystander cluster.Bystander) (*measure.Measurement, error) {
	c, err := newSimulation(h)
	if err != nil {
		return nil, err
	}
	c.Bystander = bystander
	c.SkipsRecorders = true
	meter := c.audit.StartMeter()
	if len(h.Events) > 0 {
		c.Loop.At(h.Events[0].At, meter.Restart)
	}
	for _, e := range h.Events {
		c.Loop.At(e.At, meter.NoteEvent)
	}
	r, err := c.play()
	if err != nil {
		return nil, err
	}
	if r.Violation != nil { // a daemon has panicked
		return nil, r.Violation
	}
	return meter.Result, nil
}
