package crm

import (
	"fmt"

	"pveha/crm/decide"
	"pveha/internal/ha"
)

// decide runs a round and its follow-ups, and writes the status.
func (m *Manager) decide(in *decide.Inputs) (*decide.Trace, error) {
	m.lock.Progress()
	plan, trace, err := decide.Run(in, clusterReader{Guests: &m.guests, manager: m}, m.execute)
	if err != nil || plan.Unknown {
		return trace, err
	}
	m.journal.forgetSolved()
	m.updateWaits(trace, plan)
	return trace, m.file.write()
}

// execute applies a plan. Its status becomes the master's only after the effects, so that no write can show a
// guest on a node before its configuration is there. Fencing comes last, because it announces that status.
func (m *Manager) execute(plan *decide.Plan) decide.Results {
	results := decide.Results{Failed: plan.Apply(m.apply)}
	plan.AssignUIDs(m.cfg.NewUID)
	m.file.status = plan.Status
	m.memory = plan.Memory
	for _, request := range plan.Fencing {
		m.lock.Progress()
		results.Add(request, m.fencer.serve(request))
	}
	m.lock.Progress()
	return results
}

func (m *Manager) apply(effect decide.Effect) error {
	switch e := effect.(type) {
	case decide.Steal:
		return m.steal(e)
	case decide.RequestStop:
		m.lock.Progress()
		return m.env.UpdateServices(map[ha.SID]ServiceChange{e.SID: {State: ha.RequestStopped}})
	case decide.Unlock:
		m.lock.Progress()
		if err := m.unlock(e.SID, e.Node, []string{ha.LockMigrate}); err != nil {
			text := fmt.Sprintf("recovering service '%s' from fenced node '%s' failed: %v", e.SID, e.From, err)
			m.journal.logRepeated(ha.Entry{Level: ha.LevelErr, SID: e.SID, Text: text})
		}
	default:
		m.journal.report(e)
	}
	return nil
}

// steal moves the configuration of a guest. It refuses if the manager lock may have passed to another master,
// which may have recovered the guest elsewhere, or if the move could not be published.
func (m *Manager) steal(e decide.Steal) error {
	m.lock.Progress()
	if m.lock.Lapsed() {
		return errLockLost
	}
	if err := m.lock.Arm(); err != nil { // it is still closed in the round that arms HA
		return err
	}
	if !m.file.retryFailedWrite() {
		return errWriteFailed
	}
	if err := m.unlock(e.SID, e.From, e.Locks); err != nil {
		return err
	}
	return e.Permit.Steal(m.env, e.SID, e.From, e.To)
}

func (m *Manager) unlock(sid ha.SID, node string, locks []string) error {
	lock, err := m.env.RemoveLocks(sid, locks, node)
	if lock != "" {
		m.env.Log(ha.Entry{Level: ha.LevelWarning, SID: sid, Text: fmt.Sprintf("removed leftover lock '%s' from recovered service '%s' to allow its start.", lock, sid)})
	}
	return err
}
