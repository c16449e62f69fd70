package whatif

import (
	"fmt"
	"slices"
	"strings"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// The values of [Problem.Name] that this package gives.
const (
	ObjectionMemory       = "memory"        // a target would run out of memory
	ObjectionCPU          = "cpu"           // a live migration is likely to crash the VM
	ObjectionReturn       = "return"        // the guest could not come back, unless its node is changed meanwhile
	ObjectionStorageGuest = "storage-guest" // a guest that goes down seems to serve a storage of other guests
)

// moveTerms say how a drain or a return moves its guests. The zero value stands for the moves of HA.
type moveTerms struct {
	restart   []ha.SID
	avoid     map[ha.SID][]string
	unforced  func(ha.SID) bool // whether the guest is moved outside HA; may be nil
	copyDisks bool
	accept    []string
}

// withTerms returns a model whose guests are moved on those terms.
func (s *Model) withTerms(terms moveTerms) *Model {
	m := *s
	m.terms = terms
	m.terms.unforced = func(sid ha.SID) bool { return !s.manages(sid) || terms.restarts(sid) }
	return &m
}

func (t moveTerms) restarts(sid ha.SID) bool {
	return sid.Type() == "vm" && slices.Contains(t.restart, sid)
}

func (t moveTerms) avoids(q feasible.Question) bool { return slices.Contains(t.avoid[q.SID], q.To) }

// answer says whether a guest can come to a node on the terms of the model.
func (s *Model) answer(q feasible.Question) feasible.Answer {
	if q.Way == feasible.Migration && s.terms.restarts(q.SID) {
		q.Way = feasible.Relocation
	}
	switch {
	case s.terms.avoids(q):
		failed := feasible.Reason{Verdict: feasible.No, Subject: feasible.Device, Text: "a move to that node has already failed"}
		return feasible.Answer{Verdict: feasible.No, Reasons: []feasible.Reason{failed}}
	case s.needs == nil:
		return feasible.Answer{Verdict: feasible.Yes}
	case s.terms.unforced != nil && s.terms.unforced(q.SID):
		return s.needs.AskUnforced(q)
	}
	return s.needs.Ask(q)
}

func (d *Departure) question(from string) feasible.Question {
	q := feasible.Question{SID: d.SID, From: from, To: d.Target, Way: feasible.Relocation}
	if d.Way == Live {
		q.Way = feasible.Migration
	}
	return q
}

func (d *Departure) objection(name, format string, args ...any) Problem {
	return Problem{Kind: AtRisk, SID: d.SID, Node: d.Target, Name: name, Text: fmt.Sprintf(format, args...)}
}

func likelyCrash(sid ha.SID, target string, r feasible.Reason) Problem {
	text := fmt.Sprintf("is likely to crash in a live migration to %s: %s", target, r.Text)
	return Problem{Kind: AtRisk, SID: sid, Node: target, Name: ObjectionCPU, Text: text}
}

// objectToMove returns the reasons against the move of a guest to its target. runs says whether it is to run there.
func (s *Model) objectToMove(d *Departure, from string, runs bool) (objections []Problem) {
	for _, r := range s.answer(d.question(from)).Reasons {
		preventsMove := r.Subject == feasible.Storage || r.Subject == feasible.Device
		losesLink := r.Subject == feasible.Network && r.Risk && !r.NoWorse
		switch {
		case !runs && !preventsMove:
		case r.Verdict == feasible.No, losesLink:
			objections = append(objections, d.objection("", "cannot move to %s: %s", d.Target, r.Text))
		case r.Subject == feasible.Device && r.Verdict != feasible.Yes:
			// HA forces such a move, after which the guest would have another device or none.
			objections = append(objections, d.objection("", "cannot move: %s", r.Text))
		case r.Doubt == feasible.MayCrash:
			objections = append(objections, likelyCrash(d.SID, d.Target, r))
		}
	}
	if runs && d.Way == Restart {
		objections = append(objections, s.objectToRestart(d)...)
	}
	if d.Copies != nil && !s.terms.copyDisks {
		objections = append(objections, d.objection("", "has local disks on '%s', which a move would copy", strings.Join(d.Copies, "', '")))
	}
	return objections
}

// objectToWayBack returns the reasons why a guest could not return from its target.
func (s *Model) objectToWayBack(d *Departure, home string) (objections []Problem) {
	if s.needs == nil {
		return nil
	}
	for _, r := range s.needs.AskBack(d.question(home)) {
		if r.Doubt == feasible.MayCrash {
			objections = append(objections, d.objection(ObjectionCPU, "is likely to crash in the live migration from %s back to %s: %s", d.Target, home, r.Text))
		} else {
			objections = append(objections, d.objection(ObjectionReturn, "could not move back to %s: %s", home, r.Text))
		}
	}
	return objections
}

// block gives a departure the first objection that cannot be accepted, or else the first that has not been. If there is
// neither, it returns the accepted ones, without repeating a name.
func (t moveTerms) block(d *Departure, objections []Problem) (accepted []Problem) {
	i := slices.IndexFunc(objections, func(p Problem) bool { return p.Name == "" })
	if i < 0 {
		i = slices.IndexFunc(objections, func(p Problem) bool { return !slices.Contains(t.accept, p.Name) })
	}
	if i < 0 {
		return slices.CompactFunc(objections, func(a, b Problem) bool { return a.Name == b.Name })
	}
	d.Blocked, d.Objection = objections[i].Text, objections[i].Name
	return nil
}

// withRestartAdvice makes a plan, and marks the blocked VMs that a second plan can move with a shutdown.
func (s *Model) withRestartAdvice(terms moveTerms, plan func(*Model) (*Drain, error)) (*Drain, error) {
	drain, err := plan(s.withTerms(terms))
	if err != nil {
		return nil, err
	}
	var blocked []ha.SID
	for _, d := range drain.Guests {
		if d.Way == Live && d.Blocked != "" {
			blocked = append(blocked, d.SID)
		}
	}
	if blocked == nil {
		return drain, nil
	}
	terms.restart = slices.Concat(terms.restart, blocked)
	second, err := plan(s.withTerms(terms))
	if err != nil {
		return nil, err
	}
	for i, d := range second.Guests {
		drain.Guests[i].NeedsRestart = d.Blocked == "" && slices.Contains(blocked, d.SID)
	}
	return drain, nil
}
