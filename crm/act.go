package crm

import (
	"errors"
	"fmt"
	"reflect"

	"pveha/crm/decide"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// errDiverged is a bug. What was done meanwhile is not in the status, as after the death of a master.
var errDiverged = errors.New("the round has decided otherwise when it was called again")

// decide calls [decide.Round] until it has no more questions and all its effects are carried out, and
// writes the status. began is when the round did.
func (m *Manager) decide(in *decide.Inputs, began ha.Epoch) error {
	var uids []string
	for done := []decide.Effect{}; ; { // the effects that were carried out
		m.lock.Progress()
		d, err := decide.Round(in)
		if len(done) > 0 && !reflect.DeepEqual(done, d.Effects[:min(len(done), len(d.Effects))]) {
			return errDiverged
		}
		if done = d.Effects[:len(done)+m.carryOut(in, d.Effects[len(done):])]; len(done) < len(d.Effects) {
			continue
		}
		if d.Status != nil {
			uids = d.AssignUIDs(uids, m.cfg.NewUID)
			m.file.status, m.memory = d.Status, d.Memory
		}
		for _, q := range d.Questions {
			m.lock.Progress()
			m.answer(in, q, d, began)
		}
		switch {
		case d.Questions != nil:
		case err != nil || d.Unknown:
			return err
		default:
			m.journal.forgetSolved()
			m.updateWaits(in, d)
			return m.file.write()
		}
	}
}

func (m *Manager) answer(in *decide.Inputs, question decide.Question, d *decide.Plan, began ha.Epoch) {
	switch q := question.(type) {
	case decide.Lost:
		decide.Set(&in.Lost, q.Node, m.fencer.lost(in, q.Node, began))
	case decide.Off:
		decide.Set(&in.Off, q.Node, m.fencer.off(in, q.Node))
	case decide.Dead:
		q.Answer(in, m.fencer.dead(in, q.Node))
	case decide.Target:
		status, err := m.env.ReadLRMStatus(q.Node)
		if err != nil {
			status = nil
		}
		decide.Set(&in.Target, q, status)
	case decide.Release:
		in.Release = gather.Releases(m.env, in.Status)
	default:
		m.guests.Answer(in, q, d)
	}
}

// carryOut carries out effects until one fails, which it notes in the inputs. It returns how many have
// succeeded.
func (m *Manager) carryOut(in *decide.Inputs, effects []decide.Effect) int {
	for i, effect := range effects {
		switch e := effect.(type) {
		case decide.Steal:
			if err := m.mayAct(); err != nil {
				failSteals(in, effects[i:], err)
				return i
			}
			if err := m.steal(e); err != nil {
				decide.Set(&in.Failed, e.Attempt, err)
				return i
			}
		case decide.RequestStop:
			m.lock.Progress()
			if err := m.env.UpdateServices(map[ha.SID]ServiceChange{e.SID: {State: ha.RequestStopped}}); err != nil {
				decide.Set(&in.Failed, e.Attempt, err)
				return i
			}
		case decide.Unlock:
			m.lock.Progress()
			if err := m.unlock(e.SID, e.Node, []string{ha.LockMigrate}); err != nil {
				m.journal.logRepeated(ha.Entry{Level: ha.LevelErr, SID: e.SID, Text: fmt.Sprintf("recovering service '%s' from fenced node '%s' failed: %v", e.SID, e.From, err)})
			}
		case decide.Notify:
			if e.Prefix == nodestate.PrefixStart {
				m.fencer.term.Fencing(e.FailedNode, m.env.Monotonic())
			}
			m.journal.report(e)
		default:
			m.journal.report(e)
		}
	}
	return len(effects)
}

// mayAct returns why the master must not move the configuration of any guest now.
func (m *Manager) mayAct() error {
	if m.lock.Progress(); m.lock.Lapsed() {
		return errLockLost // another master may know better
	}
	if !m.file.retryFailedWrite() {
		return errWriteFailed
	}
	return nil
}

// failSteals notes an error for every [decide.Steal] among the effects.
func failSteals(in *decide.Inputs, effects []decide.Effect, err error) {
	for _, effect := range effects {
		if e, steals := effect.(decide.Steal); steals {
			decide.Set(&in.Failed, e.Attempt, err)
		}
	}
}

func (m *Manager) steal(e decide.Steal) error {
	if err := m.unlock(e.SID, e.From, e.Locks); err != nil {
		return err
	}
	return m.env.Steal(e.SID, e.From, e.To)
}

func (m *Manager) unlock(sid ha.SID, node string, locks []string) error {
	lock, err := m.env.RemoveLocks(sid, locks, node)
	if lock != "" {
		m.env.Log(ha.Entry{Level: ha.LevelWarning, SID: sid, Text: fmt.Sprintf("removed leftover lock '%s' from recovered service '%s' to allow its start.", lock, sid)})
	}
	return err
}
