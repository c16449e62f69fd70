package perlcrm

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
		return s.recoverInPlace()
	}
	if !s.provable() || s.proofMayBeOld() { // the one check that every theft of a configuration has to pass
		if s.members[fenced].Online {
			return s.move(s.wanted()) // the guest may run there, so it stays
		}
		return nil
	}
	node, migrated := s.Target, s.native() && s.ArrivesAt(s.Target) && askTarget(s.env, s.Target).mayHave(s.sid)
	switch {
	case migrated:
	case s.goingDown():
		return s.move(ha.Stopped)
	default:
		node = s.choose(best)
	}
	if node == "" {
		s.complain(ha.LevelErr, "recovering service '%s' from fenced node '%s' failed, no recovery node found", s.sid, fenced)
		if s.config.State == ha.RequestDisabled || s.native() && s.status.Disarm != nil {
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
	if migrated {
		s.decided(s.sid, node, history.Reason{Cause: history.CauseRecovery, Choice: history.ChoiceTarget})
	} else {
		s.chose(node, best)
	}
	if s.status.Disarm != nil {
		s.recovered[s.sid] = true
	}
	if cfg, ok := s.configured[s.sid]; ok {
		cfg.Node = node
		s.configured[s.sid] = cfg
	}
	switch {
	case !migrated:
		return s.place(node)
	case target{s.statuses[node]}.lists():
		return s.arrive(s.wanted())
	}
	return s.arrive(ha.RequestStop, withTimeout("0")) // that LRM would take an empty QEMU for the guest
}

// recoverInPlace is for a guest that had left before its node died, so that only the result of that was
// lost. Or an earlier master has moved it and died.
func (s *service) recoverInPlace() error {
	node := s.config.Node
	if s.native() && !(target{s.statuses[node]}).lists() { // else its LRM needs the lock to tell that the guest has arrived
		if err := s.unlock(node, []string{ha.LockMigrate}); err != nil {
			s.complain(ha.LevelErr, "recovering service '%s' from fenced node '%s' failed: %v", s.sid, s.Node, err)
		}
	}
	s.log(ha.LevelInfo, "fixup service '%s' location (%s => %s)", s.sid, s.Node, node)
	s.decided(s.sid, node, history.Reason{Cause: history.CauseFound})
	if s.ArrivesAt(node) {
		return s.arrive(s.wanted())
	}
	return s.move(s.wanted(), onNode(node))
}

func (s *service) unlock(node string, locks []string) error {
	lock, err := s.env.RemoveLocks(s.sid, locks, node)
	if lock != "" {
		s.log(ha.LevelWarning, "removed leftover lock '%s' from recovered service '%s' to allow its start.", lock, s.sid)
	}
	return err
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
	if err := s.unlock(from, removableLocks); err != nil {
		return err
	}
	return s.env.Steal(s.sid, from, to)
}
