package perlcrm

import (
	"fmt"

	"pveha/internal/ha"
)

// Where two parts of a cluster have quorum, or have it in turns, each has a master. When they join, the
// files of one part win, and with them its lock. Each master notices the other by the status.

// hasRival reports whether another master has written the status since this one did.
func (m *Manager) hasRival() bool {
	if !m.native() || m.written.text == nil {
		return false
	}
	status, err := m.env.ReadManagerStatus()
	return err == nil && status.MasterNode != "" && status.MasterNode != m.env.NodeName()
}

// readAgain is for the master that has the lock, although another has written the status. LRMs may have
// acted on either status. So it goes on from that in the file, and a service is guarded only if it is in both.
func (c *CRM) readAgain() {
	own := c.manager.services
	m, err := c.takeOver()
	if err != nil {
		c.log(ha.LevelErr, fmt.Sprintf("could not read manager status: %v", err))
		return
	}
	c.log(ha.LevelWarning, "another master has written the manager status, reading it again")
	for sid, s := range m.services {
		if s.Guarded && (own[sid] == nil || !own[sid].Guarded || own[sid].Node != s.Node) {
			s.Guarded, s.UID = false, m.NewUID(s.State)
		}
	}
	c.manager = m
}

// inheritedRecoveries returns the UIDs of the services that a new master finds in state recovery.
func inheritedRecoveries(status *ha.ManagerStatus) map[string]bool {
	uids := map[string]bool{}
	for _, s := range status.ServiceStatus {
		if s.State == ha.Recovery {
			uids[s.UID] = true
		}
	}
	return uids
}

// proofMayBeOld reports whether the guest of a service in state recovery may run on its node again. That
// state may be from a copy of the files that has won a join, after the node had come back.
func (s *service) proofMayBeOld() bool {
	if !s.native() || !s.fencing.inherited[s.UID] || s.statuses[s.Node] == nil {
		return false
	}
	_, listed := s.statuses[s.Node].Guests[s.sid]
	return listed && (s.members[s.Node].Online || !s.mayBeDead(s.Node))
}
