package storm

// Measure plays a history to its end, whichever invariants break. The measurement begins at the event
// "measure", or else with the first event.
func Measure(h *History) (*Measurement, error) { return MeasureWith(h, nil) }

// MeasureWith is [Measure] with a bystander on every node.
func MeasureWith(h *History, bystander Bystander) (*Measurement, error) {
	c, err := newSimulation(h)
	if err != nil {
		return nil, err
	}
	c.bystander = bystander
	c.skipsRecorders = true
	meter := c.audit.startMeter()
	if len(h.Events) > 0 {
		c.loop.At(h.Events[0].At, meter.restart)
	}
	for _, e := range h.Events {
		c.loop.At(e.At, meter.noteEvent)
	}
	r, err := c.play()
	if err != nil {
		return nil, err
	}
	if r.Violation != nil { // a daemon has panicked
		return nil, r.Violation
	}
	return meter.result, nil
}
