package storm

import (
	"io"
	"strings"
	"time"

	"pveha/internal/history"
)

// Result is the result of a history.
type Result struct {
	Findings
	Journal []Line
	Time    time.Duration // time that passed in the cluster
	// Events are those of all flight recorders, see [Record].
	Events []history.Event

	placements []Event // see [injector]
	calls      []int   // see [Cluster.distinctCalls]
}

// Story returns the log of a run.
func (r *Result) Story() string {
	var b strings.Builder
	for _, l := range r.Journal {
		b.WriteString(l.String())
		b.WriteByte('\n')
	}
	return b.String()
}

// Decode reads a history from its text.
func Decode(r io.Reader) (*History, error) { return parse(r, CheckNumbers) }

// Run runs a history until its end, or until an invariant breaks.
func Run(h *History) (*Result, error) { return play(h, false) }

// Record is like [Run], and also returns all events that the nodes have recorded.
func Record(h *History) (*Result, error) { return play(h, true) }

func play(h *History, whole bool) (*Result, error) {
	s, err := newSimulation(h)
	if err != nil {
		return nil, err
	}
	s.records.whole = whole
	return s.play()
}

// simulation is a cluster with its audit and its faults.
type simulation struct {
	*Cluster
	audit    *audit
	injector *injector
}

func newSimulation(h *History) (*simulation, error) {
	c, err := newCluster(h)
	if err != nil {
		return nil, err
	}
	a := newAudit(c)
	return &simulation{Cluster: c, audit: a, injector: newInjector(c, a)}, nil
}

func (s *simulation) play() (*Result, error) {
	defer s.loop.Close()
	if err := s.injector.schedule(); err != nil {
		return nil, err
	}
	s.loop.After(time.Second, s.everySecond)
	s.startRecorders()
	s.loop.Run(s.history.End, func() bool { return s.injector.ended || s.audit.endsRun() })

	r := &Result{Findings: s.audit.finish(), placements: s.injector.placements, calls: s.distinctCalls()}
	r.Journal, r.Time = s.journal, s.loop.Now()
	if s.records.whole {
		r.Events = s.records.events
	}
	return r, nil
}

func (s *simulation) everySecond() {
	s.notePresence()
	s.audit.everySecond()
	s.loop.After(time.Second, s.everySecond)
}
