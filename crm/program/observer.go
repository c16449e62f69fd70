package program

import (
	"errors"

	"pveha/crm"
	"pveha/crm/decide"
	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/node/launch"
)

var _ launch.Replaceable = (*crm.CRM)(nil)

// supervisedObserver keeps the defects of an observer out of the master's rounds. It passes copies of the status,
// because a call that the round has given up on may still read them.
type supervisedObserver struct {
	observer crm.Observer
	missed   bool // the observer has not seen everything since the last round that it recorded
}

var errMissed = errors.New("the observer has missed a part of the round")

func (s *supervisedObserver) call(f func()) {
	if !supervise.Call(supervise.Changes, f) {
		s.missed = true
	}
}

func (s *supervisedObserver) TookOver(status *ha.ManagerStatus) {
	status = status.Clone()
	s.call(func() { s.observer.TookOver(status) })
}

func (s *supervisedObserver) Reported(effect decide.Effect) {
	s.call(func() { s.observer.Reported(effect) })
}

func (s *supervisedObserver) Wrote(status *ha.ManagerStatus) {
	status = status.Clone()
	s.call(func() { s.observer.Wrote(status) })
}

func (s *supervisedObserver) RoundEnded(trace *decide.Trace, err error) {
	if s.missed {
		err = errMissed
	}
	s.missed = false
	s.call(func() { s.observer.RoundEnded(trace, err) })
}
