package simulator

import (
	"reflect"
	"strings"

	"pveha/internal/ha"
)

// FileDaemons is the file of a scenario that says when the daemons run. With the word [ByEvents] they
// do as on a node: a full round every ten seconds, and another as soon as something happens that they
// depend on. Without the file they take turns, as in the Perl stack's simulator and in the recordings
// of release 0.9.0.
const (
	FileDaemons = "daemons"
	ByEvents    = "events"
)

// fullRoundTime is the time between the rounds in which all daemons run, in seconds.
const fullRoundTime = 10

func (p *parser) daemons() error {
	if raw, ok := p.files[FileDaemons]; ok {
		p.check(FileDaemons, oneOf("its content", strings.TrimSpace(string(raw)), ByEvents))
		p.s.byEvents, p.s.extended = true, true
	}
	return nil
}

// eventRound runs the daemons that were woken, or all if a full round is due. It takes one second, so
// that the time of a command says whether it came before or after it.
func (s *supervisor) eventRound() error {
	s.hw.dropSilentMembers()
	s.full = s.hw.now >= s.nextFull
	if s.full {
		s.nextFull = s.hw.now + fullRoundTime
		s.hw.wake(daemonCRM, daemonLRM)
	}
	for _, name := range s.hw.names {
		if n := s.hw.nodes[name]; n.crmEnv.woken {
			n.crmEnv.woken = false
			if err := s.roundCRM(n, false); err != nil {
				return err
			}
		}
	}
	for _, name := range s.hw.names {
		if n := s.hw.nodes[name]; n.lrmEnv.woken || n.workEnds(s.nextFull) <= s.hw.now {
			n.lrmEnv.woken = false
			if err := s.roundLRM(n, false); err != nil {
				return err
			}
		}
	}
	s.hw.checkWatchdogs(s.hw.resetAfter())
	if s.full {
		s.countSkips()
	}
	s.hw.now++
	s.nextEvent = s.nextFull
	for _, n := range s.hw.nodes {
		s.wakeByClock(n)
		if n.crm != nil && n.crmEnv.woken || n.lrm != nil && n.lrmEnv.woken {
			s.nextEvent = s.hw.now
		}
		s.nextEvent = n.workEnds(s.nextEvent)
	}
	if s.hw.realDelays { // no second is skipped, so that each delay ends on time
		s.nextEvent = s.hw.now
	}
	return nil
}

// wakeByClock wakes the daemons of a node that would not sleep until their next full round: an LRM with a
// guest that waits or has its pause, and the master while the whole cluster goes down or up.
func (s *supervisor) wakeByClock(n *node) {
	if status := s.cfs.lrms[n.name]; status != nil && len(status.Order) > 0 {
		n.lrmEnv.woken = true
	}
	if cluster := s.cfs.manager.Cluster(); cluster != nil && cluster.Phase != ha.ClusterOff && s.cfs.manager.MasterNode == n.name {
		n.crmEnv.woken = true
	}
}

// workEnds returns when the next worker of a node ends that its LRM has not seen end, at most limit.
func (n *node) workEnds(limit ha.Epoch) ha.Epoch {
	for _, w := range n.workers {
		if n.lrm != nil && w.until > n.lrmEnv.ran {
			limit = min(limit, w.until)
		}
	}
	return limit
}

// wakeLRMs wakes the LRMs for a manager status that was not only written again.
func (m mount) wakeLRMs(before *ha.ManagerStatus) {
	if !m.hw.byEvents {
		return
	}
	was, is := *before, *m.cfs.manager
	was.Timestamp, was.Imbalance = is.Timestamp, is.Imbalance
	if !reflect.DeepEqual(was, is) {
		m.hw.wake(daemonLRM)
	}
}

// wakeForLRMStatus wakes the master for the status of an LRM that was not only written again, and the LRMs
// that wait to send a guest to its node.
func (m mount) wakeForLRMStatus(node string, before, after *ha.LRMStatus) {
	master := m.hw.nodes[m.cfs.manager.MasterNode]
	if !m.hw.byEvents || master == nil {
		return
	}
	var was ha.LRMStatus
	if before != nil {
		was = *before
	}
	was.Timestamp = after.Timestamp
	if reflect.DeepEqual(&was, after.Clone()) {
		return
	}
	master.crmEnv.woken = true
	for _, s := range m.cfs.manager.ServiceStatus {
		if s != nil && s.Target == node && m.hw.nodes[s.Node] != nil {
			m.hw.nodes[s.Node].lrmEnv.woken = true
		}
	}
}
