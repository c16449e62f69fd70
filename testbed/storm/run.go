package storm

import (
	"io"
	"strings"
	"time"

	"pveha/internal/history"
	"pveha/internal/safety"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// Result is the result of a scenario.
type Result struct {
	invariants.Findings
	Journal []cluster.Line
	Time    time.Duration // time that passed in the cluster
	// Events are those of all flight recorders, see [Record].
	Events []history.Event

	awaited    string           // see [faults.Injector.Awaited]
	placements []scenario.Event // see [injector]
	calls      []int            // see [Cluster.DistinctCalls]
}

// Log returns the log of a run.
func (r *Result) Log() string {
	var b strings.Builder
	for _, l := range r.Journal {
		b.WriteString(l.String())
		b.WriteByte('\n')
	}
	return b.String()
}

// Decode reads a scenario from its text.
func Decode(r io.Reader) (*scenario.Scenario, error) {
	return scenario.Parse(r, invariants.CheckNumbers)
}

// Run runs a scenario until its end, or until an invariant breaks.
func Run(h *scenario.Scenario) (*Result, error) { return play(h, false) }

// Record is like [Run], and also returns all events that the nodes have recorded.
func Record(h *scenario.Scenario) (*Result, error) { return play(h, true) }

func play(h *scenario.Scenario, whole bool) (*Result, error) {
	s, err := newSimulation(h)
	if err != nil {
		return nil, err
	}
	s.Records.Complete = whole
	return s.play()
}

// simulation is a cluster with its audit and its faults.
type simulation struct {
	*cluster.Cluster
	audit    *invariants.Audit
	injector *faults.Injector
}

func newSimulation(h *scenario.Scenario) (*simulation, error) {
	c, err := cluster.New(h)
	if err != nil {
		return nil, err
	}
	a := invariants.NewAudit(c)
	return &simulation{Cluster: c, audit: a, injector: faults.NewInjector(c, a)}, nil
}

func (s *simulation) play() (*Result, error) {
	defer s.Loop.Close()
	if err := s.injector.Schedule(); err != nil {
		return nil, err
	}
	s.Loop.After(time.Second, s.everySecond)
	s.StartRecorders()
	s.runToEnd()

	r := &Result{Findings: s.audit.Finish(), placements: s.injector.Placements, calls: s.DistinctCalls()}
	r.awaited = s.injector.Awaited
	r.Journal, r.Time = s.Journal, s.Loop.Now()
	if s.Records.Complete {
		r.Events = s.Records.Events
	}
	return r, nil
}

// runToEnd runs the cluster until the end of the scenario, which the event "await" postpones.
func (s *simulation) runToEnd() {
	endsEarly := func() bool { return s.injector.Ended || s.audit.EndsRun() }
	for {
		delay := s.injector.Delay
		s.Loop.Run(s.Scenario.End+delay, endsEarly)
		if endsEarly() || s.injector.Delay == delay {
			return
		}
	}
}

func (s *simulation) everySecond() {
	s.NotePresence()
	s.audit.EverySecond()
	s.Loop.After(time.Second, s.everySecond)
}

// A violated assertion of the daemons fails a run like any other panic, although a real daemon would only refuse the act.
func init() { safety.PanicOnViolation() }
