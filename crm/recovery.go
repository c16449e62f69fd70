package crm

import (
	"pveha/internal/ha"
	"pveha/internal/history"
)

// removableLocks are the guest locks that the reset of a node makes void: the
// work they protected died with it.
var removableLocks = []string{
	"backup", "mounted", "migrate", "clone", "rollback", "snapshot",
	"snapshot-delete", "suspending", "suspended",
}

// stepRecovery finds a new node for a service whose node was fenced. It tries
// again in every round until there is one.
func (s *service) stepRecovery() error {
	fenced := s.Node
	if s.config.Node != fenced {
		// The guest had left before its node died, and only the result of that was
		// lost. Or an earlier master has moved it and died. Nothing is left to do.
		s.log(ha.LevelInfo, "fixup service '%s' location (%s => %s)", s.sid, fenced, s.config.Node)
		s.decided(s.sid, s.config.Node, history.Reason{Cause: history.CauseFound})
		return s.move(s.wanted(), onNode(s.config.Node))
	}
	if !s.provable() || s.proofMayBeOld() { // the one check that every theft of a configuration has to pass
		if s.members[fenced].Online {
			return s.move(s.wanted()) // the guest may run there, so it stays
		}
		return nil
	}
	node := s.choose(best)
	if node == "" {
		s.complain(ha.LevelErr, "recovering service '%s' from fenced node '%s' failed, no recovery node found", s.sid, fenced)
		if s.config.State == ha.RequestDisabled {
			// It runs nowhere, so it need not be stopped first.
			s.FailedNodes = nil
			return s.move(ha.Stopped)
		}
		return nil
	}
	if node == fenced { // rules allow no other, and it is back
		s.complain(ha.LevelInfo, "recover service '%s' to previous failed and fenced node '%s' again", s.sid, node)
	} else {
		s.complain(ha.LevelInfo, "recover service '%s' from fenced node '%s' to node '%s'", s.sid, fenced, node)
	}
	if err := s.moveGuest(fenced, node); err != nil {
		// One guest that cannot be moved must not stop the recovery of the
		// others. The next round tries again.
		s.complain(ha.LevelErr, "recovering service '%s' from fenced node '%s' failed: %v", s.sid, fenced, err)
		note(&s.inputs.Failed, s.sid, true)
		return nil
	}
	s.chose(node, best)
	if s.status.Disarm != nil {
		s.recovered[s.sid] = true
	}
	if cfg, ok := s.configured[s.sid]; ok {
		cfg.Node = node
		s.configured[s.sid] = cfg
	}
	return s.place(node)
}

// moveGuest moves the guest's configuration from the fenced node to another,
// without the locks that would prevent its start there.
func (s *service) moveGuest(from, to string) error {
	if s.lock.Progress(); s.native() && s.lock.Lapsed() {
		return errLockLost // another master may know better
	}
	if !s.caughtUp() {
		return errUnwritten
	}
	if !s.roomOn(to) {
		return errNoRoom
	}
	lock, err := s.env.RemoveLocks(s.sid, removableLocks, from)
	if err != nil {
		return err
	}
	if lock != "" {
		s.log(ha.LevelWarning, "removed leftover lock '%s' from recovered service '%s' to allow its start.", lock, s.sid)
	}
	return s.env.Steal(s.sid, from, to)
}
