package storm

import (
	"slices"
	"time"

	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// Shrink returns the shortest scenario that it can find that violates the same invariant. budget
// limits the total simulated time of its attempts.
func Shrink(h *scenario.Scenario, budget time.Duration) *scenario.Scenario {
	r, err := Run(h)
	if err != nil || r.Violation == nil {
		return h
	}
	sameInvariant := func(other *Result) *invariants.Violation {
		if other.Violation == nil || other.Violation.Invariant != r.Violation.Invariant {
			return nil
		}
		return other.Violation
	}
	s := &shrinker{best: h, find: sameInvariant, left: budget}
	s.try(func(h *scenario.Scenario) { h.End = r.Violation.At + time.Second })
	for again := true; again; {
		before := sizeOf(s.best)
		s.dropEvents()
		s.dropRest()
		s.dropNodes()
		s.shorten()
		again = sizeOf(s.best) < before
	}
	return s.best
}

// faultJitter is by how much the time of a fault varies with the phase of the daemons.
const faultJitter = 10 * time.Second

// withoutUnrelatedEvents returns the scenario without the events before a Perl fault that are not needed for
// exactly that fault. The nodes, guests, files and all later events stay as they are.
func withoutUnrelatedEvents(h *scenario.Scenario, fault invariants.Violation, budget time.Duration) *scenario.Scenario {
	sameFault := func(r *Result) *invariants.Violation {
		for _, other := range r.PerlFaults {
			// Of several guests that suffer at once, the timing decides which one is named.
			sameMoment := (other.At - fault.At).Abs() <= faultJitter
			if other.Invariant == fault.Invariant && (other.Text == fault.Text || sameMoment) {
				return &other
			}
		}
		return nil
	}
	s := &shrinker{best: h, find: sameFault, left: budget, slack: faultJitter}
	if !s.try(func(h *scenario.Scenario) { h.End = fault.At + faultJitter }) {
		return h
	}
	s.dropEarlyEvents()
	s.dropEvents()
	reduced := *h
	reduced.Events = slices.Clone(s.best.Events)
	for _, e := range h.Events {
		if e.At > s.best.End {
			reduced.Events = append(reduced.Events, e)
		}
	}
	return &reduced
}

// sizeOf counts the parts of a scenario that can be removed.
func sizeOf(h *scenario.Scenario) int {
	return len(h.Events) + len(h.Guests) + len(h.Files) + len(h.CRM)
}

type shrinker struct {
	best  *scenario.Scenario
	find  func(*Result) *invariants.Violation // returns the violation to preserve, or nil if the run lacks it
	left  time.Duration                       // of the budget
	slack time.Duration                       // how much later the violation may come in a changed scenario
}

// try keeps a changed scenario if it still has the violation.
func (s *shrinker) try(change func(*scenario.Scenario)) bool {
	if s.left <= 0 {
		return false
	}
	h := *s.best
	h.Events, h.Guests, h.Files = slices.Clone(h.Events), slices.Clone(h.Guests), slices.Clone(h.Files)
	h.CRM, h.LRM = slices.Clone(h.CRM), slices.Clone(h.LRM)
	change(&h)
	r, err := Run(&h)
	if err != nil {
		return false
	}
	s.left -= r.Time
	violation := s.find(r)
	if violation == nil {
		return false
	}
	h.End = min(h.End, violation.At+max(s.slack, time.Second))
	h.Events = slices.DeleteFunc(h.Events, func(d scenario.Event) bool { return d.At > h.End })
	s.best = &h
	return true
}

// isRequired reports whether a scenario without this event would prove nothing, because
// the cluster could not recover.
func isRequired(d scenario.Event) bool { return d.Verb == "calm" || d.Verb == "settled" }

// dropEarlyEvents keeps only the last few events, if they are enough. Earlier ones often cancel each other out, so that
// none of them can be removed alone.
func (s *shrinker) dropEarlyEvents() {
	for kept := 4; kept < len(s.best.Events); kept *= 2 {
		if s.try(func(h *scenario.Scenario) { h.Events = h.Events[len(h.Events)-kept:] }) {
			return
		}
	}
}

// dropEvents removes ever smaller groups of events.
func (s *shrinker) dropEvents() {
	for size := len(s.best.Events); size > 0; size /= 2 {
		for i := 0; i < len(s.best.Events); {
			end := min(i+size, len(s.best.Events))
			piece := s.best.Events[i:end]
			if slices.ContainsFunc(piece, isRequired) || !s.try(func(h *scenario.Scenario) { h.Events = slices.Delete(h.Events, i, end) }) {
				i = end
			}
		}
	}
	s.dropSettled()
}

// dropSettled removes earlier checks of a recovered cluster, together with their
// periods without faults.
func (s *shrinker) dropSettled() {
	for i := 0; i+1 < len(s.best.Events); i++ {
		d := s.best.Events[i:]
		if d[0].Verb == "calm" && d[1].Verb == "settled" {
			s.try(func(h *scenario.Scenario) { h.Events = slices.Delete(h.Events, i, i+2) })
		}
	}
}

func (s *shrinker) dropRest() {
	for i := len(s.best.Guests) - 1; i >= 0; i-- {
		s.try(func(h *scenario.Scenario) { h.Guests = slices.Delete(h.Guests, i, i+1) })
	}
	for i := len(s.best.Files) - 1; i >= 0; i-- {
		s.try(func(h *scenario.Scenario) { h.Files = slices.Delete(h.Files, i, i+1) })
	}
}

// dropNodes removes the last nodes.
func (s *shrinker) dropNodes() {
	for len(s.best.CRM) > 1 && s.try(func(h *scenario.Scenario) {
		last := len(h.CRM) - 1
		h.CRM, h.LRM = h.CRM[:last], h.LRM[:last]
	}) {
	}
}

// shorten shortens the time between events.
func (s *shrinker) shorten() {
	for i := range s.best.Events {
		for i < len(s.best.Events) {
			from := time.Duration(0)
			if i > 0 {
				from = s.best.Events[i-1].At
			}
			gap := (s.best.Events[i].At - from) / 2
			gap = gap.Truncate(time.Second)
			if gap < 10*time.Second || isRequired(s.best.Events[i]) || !s.try(func(h *scenario.Scenario) {
				for j := i; j < len(h.Events); j++ {
					h.Events[j].At -= gap
				}
				h.End -= gap
			}) {
				break
			}
		}
	}
}
