package decide

import (
	"errors"

	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/outage"
	"pveha/crm/prefer"
	"pveha/crm/retry"
	"pveha/internal/ha"
)

// Question is something that a round has to know, and that [Answers] lack.
type Question interface {
	// Deny gives the answer of a caller that knows nothing, on which the master does least.
	Deny(in *Inputs)
}

// The questions that are about the status as it is then. A round ends where it needs the answer, so
// that [Plan.Status] is that status. The caller may write it.
type (
	// Lost asks whether an offline node has been away for long enough to be fenced.
	Lost struct{ Node string }
	// Off asks whether a lost node is proven to be off, for a service that its lock proves nothing about.
	Off struct{ Node string }
	// Dead asks whether the death of a node in state fence is proven, and the master has its agent lock.
	Dead struct{ Node string }
	// Outage asks for the order in which the guests stop and start.
	Outage struct{}
	// Awaits asks what the start of the cluster still waits for, see [Awaited].
	Awaits struct{}
)

// The questions that are answered by reading. A round goes on after one, only to collect the others.
type (
	// Fit asks whether a guest can run on a node.
	Fit feasible.Question
	// Target asks for the status of the LRM at the target of a migration. It must be read anew: what it
	// says counts only if it is read after the source has ended, and the round may have been held up.
	Target struct {
		SID    ha.SID
		Node   string
		Fenced bool // the source has ended by its fencing, and not by handing the guest over
	}
	// Retry asks for the retry policy of a service.
	Retry struct{ SID ha.SID }
	// Unrest asks why a guest is not known to be stopped on its node since a time, "" if it is.
	Unrest struct {
		SID   ha.SID
		Node  string
		Since ha.Epoch
	}
	// Release asks for the releases of all nodes.
	Release struct{}
)

// Deny implements [Question].
func (q Lost) Deny(in *Inputs) { Set(&in.Lost, q.Node, false) }

// Deny implements [Question].
func (q Off) Deny(in *Inputs) { Set(&in.Off, q.Node, fence.Failed) }

// Deny implements [Question].
func (q Dead) Deny(in *Inputs) { q.Answer(in, false) }

// Answer adds the answer to the inputs.
func (q Dead) Answer(in *Inputs, proven bool) { Set(&in.Dead, q.Node, append(in.Dead[q.Node], proven)) }

// Deny implements [Question].
func (Outage) Deny(in *Inputs) { in.Outage = &outage.Plan{} }

// Deny implements [Question].
func (Awaits) Deny(in *Inputs) { in.Awaits = new([]string) }

// Deny implements [Question].
func (q Fit) Deny(in *Inputs) { Set(&in.Fit, feasible.Question(q), prefer.Fit{}) }

// Deny implements [Question]. For a caller that was not held up, the status that it has read is new enough.
func (q Target) Deny(in *Inputs) { Set(&in.Target, q, in.Nodes.LRMs[q.Node]) }

// Deny implements [Question].
func (q Retry) Deny(in *Inputs) { Set(&in.Retry, q.SID, retry.Policy{}) }

// Deny implements [Question].
func (q Unrest) Deny(in *Inputs) { Set(&in.Unrest, q.SID, "it may run") }

// Deny implements [Question].
func (Release) Deny(in *Inputs) { in.Release = &Releases{Err: errors.New("they were not read")} }

// Settle calls [Round] until it has no questions, for a caller whose effects cannot fail.
func Settle(in *Inputs, answer func(Question, *Plan)) (*Plan, error) {
	for {
		d, err := Round(in)
		if len(d.Questions) == 0 {
			return d, err
		}
		for _, q := range d.Questions {
			answer(q, d)
		}
	}
}

// errAsked unwinds a round that ends with a question.
var errAsked = errors.New("the round waits for an answer")

// stop ends the round with questions about the status. After an earlier question that status is a guess.
func (o *output) stop(questions ...Question) error {
	if o.questions == nil {
		o.questions, o.stopped = questions, true
	}
	return errAsked
}

// ask adds a question. What the round does from now on rests on a guess, and has no effect.
func (o *output) ask(q Question) {
	if !o.asked[q] {
		Set(&o.asked, q, true)
		o.questions = append(o.questions, q)
	}
}

// lookUp returns an answer, or asks for it and returns zero.
func lookUp[K comparable, V any](o *output, answers map[K]V, key K, q Question) V {
	answer, known := answers[key]
	if !known {
		o.ask(q)
	}
	return answer
}
