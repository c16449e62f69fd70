package crm

import (
	"cmp"
	"fmt"
	"maps"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/internal/capacity"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/downtime"
	"pveha/internal/ha"
	"pveha/internal/lease"
)

// Manager runs the rounds of a master: it gathers, calls [decide.Round], carries out and writes. It lives as
// long as the CRM is master.
type Manager struct {
	env  Env
	cfg  Config
	lock *lease.Lease // the manager lock, which a long round refreshes

	file       *statusFile
	memory     decide.Memory
	scheduling placement.Scheduling // as read last
	config     gather.Config
	guests     gather.Guests
	impaired   gather.Impairments
	groups     groupMigration
	fencer     *fencer
	journal    *journal
	waits      ha.WaitTracker
	downtime   downtime.Watcher
	powersOff  bool // see [isReadyForPowerOff]
	shutsDown  bool // the local LRM has announced a shutdown of this node
}

// newManager takes over the status that the last master wrote. lock is the manager lock, and seen when the
// CRM has last seen each node.
func newManager(env Env, cfg Config, lock *lease.Lease, p *monitor, seen nodestate.LastSeen) (*Manager, error) {
	status, err := gather.Status(env)
	if err != nil {
		return nil, err
	}
	status = status.WithWaits(nil)
	if cfg.Observer != nil {
		cfg.Observer.TookOver(status)
	}
	status = status.Clone()
	status.MasterNode = env.NodeName()
	m := &Manager{
		env: env, cfg: cfg, lock: lock,
		guests:  gather.Guests{Source: env, Progress: lock.Progress},
		groups:  groupMigration{env: env, progress: lock.Progress, wait: groupFirstTry},
		journal: &journal{env: env, cfg: cfg, repeats: repeatFilter{}, problems: map[string]bool{}},
	}
	m.file = &statusFile{
		env: env, lock: lock, journal: m.journal, observer: cfg.Observer, status: status, nodes: status.NodeStatus, locked: map[string]bool{},
		shrinker: capacity.Shrinker{Size: cmp.Or(cfg.StatusSize, ha.MaxStatusSize), NewUID: cfg.NewUID},
	}
	m.fencer = &fencer{
		env: env, term: fence.NewTerm(p.Detector, status, seen, env.Monotonic()), monitor: p, file: m.file, record: cfg.Record,
		records: inheritRecords(status.Fencing), stalled: stalledMembers{env: env},
	}
	m.file.publish = m.fencer.publish
	if err := m.readScheduling(); err != nil {
		return nil, err
	}
	return m, nil
}

// FullyDisarmed reports whether every LRM has released its lock, so that the
// master needs no watchdog.
func (m *Manager) FullyDisarmed() bool { return m.memory.Disarmed }

// needsEarlyRound reports whether the master has to look at locks or at the clock more often than its rounds do.
func (m *Manager) needsEarlyRound() bool { return decide.NeedsEarlyRound(m.file.status, m.memory) }

// Round is one full round of the master. After an error the status in memory may be newer than the written
// one. The next round continues from memory.
func (m *Manager) Round() error { return m.round(false) }

// ExtraRound is a round that an event brought between two full ones. It does not write an unchanged status.
func (m *Manager) ExtraRound() error { return m.round(true) }

func (m *Manager) round(extra bool) (err error) {
	m.journal.beginRound(!extra)
	m.file.retried = false
	m.fencer.began = m.env.Monotonic()
	var trace *decide.Trace
	in, err := m.gather(extra)
	if in != nil {
		m.guests.Begin(in, m.fencer.began)
		in.Impaired = m.impaired.Update(&m.guests, m.env.Monotonic())
		in.SpreadDue = m.guests.SpreadDue()
		trace, err = m.decide(in)
		m.journal.announceDropped(nodestate.States(in.Status.NodeStatus).Nodes())
		m.notifyOfDownGuests(in)
		m.powersOff = isReadyForPowerOff(in)
		m.shutsDown = in.Nodes.Modes[m.env.NodeName()] == ha.ModeShutdown
	}
	if m.cfg.Observer != nil {
		m.cfg.Observer.RoundEnded(trace, err)
	}
	return err
}

// gather returns the inputs of a round, or nil if it must not decide.
func (m *Manager) gather(extra bool) (*decide.Inputs, error) {
	in := &decide.Inputs{Memory: m.memory, Extra: extra, Limits: m.cfg.Limits}
	in.Memory.Established = m.file.text != nil
	if err := m.readNodes(in); err != nil {
		return nil, err
	}
	m.fencer.beginRound(in)
	if err := m.fencer.readClaims(in); err != nil {
		return nil, err
	}
	if self := nodestate.States(in.Status.NodeStatus); !self.Operational(m.env.NodeName()) && self[m.env.NodeName()] != ha.NodeFence {
		m.journal.logRepeated(ha.Entry{Level: ha.LevelInfo, Text: "master seems offline"})
		return nil, nil //nolint:nilnil // as documented
	}
	if err := m.readScheduling(); err != nil {
		return nil, err
	}
	in.Scheduling = m.scheduling
	if err := m.groups.try(in.Status, extra); err != nil {
		return nil, err
	}
	if err := m.config.Read(m.env, in); err != nil {
		return nil, err
	}
	if m.file.failure.status {
		return in, nil // the commands stay in the queue, where the next master finds them
	}
	commands, err := m.takeCommands()
	if err != nil {
		m.config.Expire() // so that a round logs conflicts among the rules
		return nil, m.file.noteFailure(err)
	}
	in.Commands = commands
	return in, nil
}

// CommandPoller is an environment whose command queue has a lock. Fencing and recovery do not need that lock,
// so a round must not depend on it.
type CommandPoller interface {
	// PollCommands is TakeCommands, except that an empty queue needs no lock. While the lock is stuck, it
	// leaves the commands in the queue and returns none.
	PollCommands() (string, error)
}

func (m *Manager) takeCommands() (string, error) {
	if poller, locked := m.env.(CommandPoller); locked {
		return poller.PollCommands()
	}
	return m.env.TakeCommands()
}

// readNodes reads the members and their LRMs, and updates the node states. A node in a state that only a
// newer stack knows is left as it is.
func (m *Manager) readNodes(in *decide.Inputs) error {
	members, err := m.env.Members()
	if err != nil {
		return err
	}
	in.Status = m.file.status
	if !maps.EqualFunc(in.Status.NodeStatus, members, func(ha.NodeState, nodestate.Member) bool { return true }) {
		m.config.Expire() // nodes have joined or left the cluster
	}
	readings, err := gather.LRMs(m.env, in.Status.NodeStatus, members, func(problem *ha.Entry) {
		if problem != nil {
			m.journal.problem(*problem)
		}
		m.lock.Progress()
	})
	if err != nil {
		return err
	}
	in.Nodes, in.Now = m.fencer.term.Nodes.View(in.Status.NodeStatus, members, readings, m.env.Monotonic()), m.env.Now()
	states, log, err := nodestate.States(in.Status.NodeStatus).Next(in.Nodes)
	in.Status.NodeStatus = states
	for _, e := range log {
		m.env.Log(e)
	}
	if err != nil {
		m.journal.problem(ha.Entry{Level: ha.LevelErr, Text: err.Error() + ", left as it is"})
	}
	return nil
}

// readScheduling reads the cluster's scheduling settings and logs a change of the
// mode. At the start it logs a mode other than basic.
func (m *Manager) readScheduling() error {
	s, err := m.env.Scheduling()
	if err != nil {
		return err
	}
	old := m.scheduling.Mode
	m.scheduling = s
	switch {
	case old == s.Mode:
	case old != "":
		m.env.Log(ha.Entry{Level: ha.LevelInfo, Text: fmt.Sprintf("switching scheduler mode from '%s' to '%s'", old, s.Mode)})
	case s.Mode != placement.SchedulerBasic:
		m.env.Log(ha.Entry{Level: ha.LevelInfo, Text: fmt.Sprintf("using scheduler mode '%s'", s.Mode)})
	}
	return nil
}
