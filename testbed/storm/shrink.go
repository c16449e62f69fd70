package storm

import (
	"slices"
	"strings"
	"time"
)

// Shrink returns the shortest history that it can find that violates the same invariant. budget
// limits the total simulated time of its attempts.
func Shrink(h *History, budget time.Duration) *History {
	s := &shrinker{best: h, left: budget}
	r, err := Run(h)
	if err != nil || r.Violation == nil {
		return h
	}
	s.want = r.Violation.Invariant
	s.try(func(h *History) { h.End = r.Violation.At + time.Second })
	for again := true; again; {
		before := s.best.size()
		s.dropEvents()
		s.dropRest()
		s.dropNodes()
		s.shorten()
		again = s.best.size() < before
	}
	return s.best
}

// size counts the parts of a history that can be removed.
func (h *History) size() int { return len(h.Events) + len(h.Guests) + len(h.Files) + len(h.CRM) }

type shrinker struct {
	best *History
	want string
	left time.Duration // of the budget
}

// try keeps a changed history if it breaks the same invariant.
func (s *shrinker) try(change func(*History)) bool {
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
	if r.Violation == nil || r.Violation.Invariant != s.want {
		return false
	}
	h.End = min(h.End, r.Violation.At+time.Second)
	h.Events = slices.DeleteFunc(h.Events, func(d Event) bool { return d.At > h.End })
	s.best = &h
	return true
}

// isRequired reports whether a history without this event would prove nothing, because
// the cluster could not recover.
func isRequired(d Event) bool { return d.Verb == "calm" || d.Verb == "settled" }

// dropEvents removes ever smaller groups of events.
func (s *shrinker) dropEvents() {
	for size := len(s.best.Events); size > 0; size /= 2 {
		for i := 0; i < len(s.best.Events); {
			end := min(i+size, len(s.best.Events))
			piece := s.best.Events[i:end]
			if slices.ContainsFunc(piece, isRequired) || !s.try(func(h *History) { h.Events = slices.Delete(h.Events, i, end) }) {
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
			s.try(func(h *History) { h.Events = slices.Delete(h.Events, i, i+2) })
		}
	}
}

func (s *shrinker) dropRest() {
	for i := len(s.best.Guests) - 1; i >= 0; i-- {
		s.try(func(h *History) { h.Guests = slices.Delete(h.Guests, i, i+1) })
	}
	for i := len(s.best.Files) - 1; i >= 0; i-- {
		s.try(func(h *History) { h.Files = slices.Delete(h.Files, i, i+1) })
	}
}

// dropNodes removes the last nodes.
func (s *shrinker) dropNodes() {
	for len(s.best.CRM) > 1 && s.try(func(h *History) {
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
			if gap < 10*time.Second || isRequired(s.best.Events[i]) || !s.try(func(h *History) {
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

// Story returns the log of a run.
func (r *Result) Story() string {
	var b strings.Builder
	for _, l := range r.Journal {
		b.WriteString(l.String())
		b.WriteByte('\n')
	}
	return b.String()
}
