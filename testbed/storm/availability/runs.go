package availability

import (
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// Each scenario is played several times, with another seed and at another phase of the daemons' round.
const (
	phases = 4
	round  = 10 * time.Second
)

// runs are the measurements of one scenario on one stack.
type runs []*measure.Measurement

// playPhases measures a scenario at each phase. The first run is the scenario as it is written.
func playPhases(h scenario.Scenario) (runs, error) {
	var all runs
	for phase := range phases {
		m, err := storm.Measure(atPhase(h, phase))
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// measureWithSetup measures a scenario from its first event, even if it has the event "measure".
func measureWithSetup(h scenario.Scenario) (*measure.Measurement, error) {
	h.Events = slices.DeleteFunc(slices.Clone(h.Events), func(e scenario.Event) bool { return e.Verb == "measure" })
	return storm.Measure(&h)
}

// atPhase returns a scenario with the seed and the times of a phase.
func atPhase(h scenario.Scenario, phase int) *scenario.Scenario {
	shift := round * time.Duration(phase) / phases
	h.Seed += uint64(phase)
	h.End += shift
	h.Events = slices.Clone(h.Events)
	for i := range h.Events {
		h.Events[i].At += shift
	}
	return &h
}

func (r runs) mean(of func(*measure.Measurement) time.Duration) time.Duration {
	var sum time.Duration
	for _, m := range r {
		sum += of(m)
	}
	return sum / time.Duration(len(r))
}

func (r runs) sum(of func(*measure.Measurement) int) int {
	sum := 0
	for _, m := range r {
		sum += of(m)
	}
	return sum
}

func (r runs) down(sid ha.SID) time.Duration {
	return r.mean(func(m *measure.Measurement) time.Duration { return m.Down[sid] })
}

func (r runs) recovered(sid ha.SID) time.Duration {
	return r.mean(func(m *measure.Measurement) time.Duration { return m.Recovered[sid] })
}

func (r runs) stopping(node string) time.Duration {
	return r.mean(func(m *measure.Measurement) time.Duration { return m.Stopping[node] })
}

func (r runs) resets() int {
	return r.sum(func(m *measure.Measurement) int { return len(m.Resets) })
}

func (r runs) doubleRuns() int {
	return r.sum(func(m *measure.Measurement) int { return m.DoubleRuns })
}

func (r runs) stillDown() int {
	return r.sum(func(m *measure.Measurement) int { return len(m.StillDown) })
}

// calls returns the highest number of calls for an administrator in one run.
func (r runs) calls() int {
	most := 0
	for _, m := range r {
		most = max(most, len(m.Calls))
	}
	return most
}
