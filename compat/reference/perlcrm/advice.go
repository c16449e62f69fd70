package perlcrm

import (
	"pveha/crm"
	"pveha/crm/feasible"
	"pveha/crm/prefer"
	"pveha/internal/ha"
)

// Advisor knows the guests themselves. No safety rule depends on it. A [*feasible.Cluster] is one, and
// has the meaning of the methods.
type Advisor = crm.Advisor

// Advisors is the part of the environment that gives advice.
type Advisors interface {
	// Advisor returns one for a round. It reads nothing until it is asked.
	Advisor() Advisor
}

// answerAge is for how long the master keeps an answer, in seconds. A move that is held back would
// otherwise have its guest read in every round.
const answerAge = 60

// advice is what the master remembers of the guests.
type advice struct {
	fits  map[feasible.Question]prefer.Fit
	since ha.Epoch          // when fits was made, by the monotonic clock
	told  map[ha.SID]string // why the master leaves a service as it is, as it has said last
}

func (r *round) advisor() Advisor {
	if r.asked == nil {
		r.asked = r.env.Advisor()
	}
	return r.asked
}

// fit returns how a node suits a guest, and notes it among the inputs. A replay goes by the note.
func (r *round) fit(q feasible.Question) prefer.Fit {
	if r.replayed {
		return prefer.Fit{Flaw: r.inputs.Flaws[q]}
	}
	fit := r.ask(q)
	if fit.Flaw != prefer.None {
		note(&r.inputs.Flaws, q, fit.Flaw)
	}
	return fit
}

func (r *round) ask(q feasible.Question) prefer.Fit {
	a := &r.advice
	if r.began-a.since >= answerAge { // by the begin of the round, which thus gets one answer to a question
		a.fits, a.since = nil, r.began
	}
	fit, known := a.fits[q]
	if known {
		return fit
	}
	if !r.advisor().Spent() {
		fit = prefer.FitOf(r.advisor().Ask(q))
	}
	if r.advisor().Spent() {
		return prefer.Fit{Flaw: prefer.Unasked, Why: "the cluster file system was too slow to tell"}
	}
	note(&a.fits, q, fit)
	return fit
}

// isNews reports whether the master has not yet said this about a service that it leaves as it is. The
// next change of its state ends that.
func (s *service) isNews(text string) bool {
	if s.advice.told[s.sid] == text {
		return false
	}
	note(&s.advice.told, s.sid, text)
	return true
}

// now is the wall clock for what a replay has to find again: the time of the round.
func (r *round) now() ha.Epoch {
	if r.inputs.Now != 0 {
		return r.inputs.Now
	}
	return r.env.Now()
}
