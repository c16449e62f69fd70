package invariants

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// moveLog records which services really moved, and why. It is independent of the flight recorder's
// events, and is derived from the status files, the renames of guest configurations, the masters'
// logs and the rules.
type moveLog struct {
	c      *cluster.Cluster
	terms  map[string]*term // the latest of each node
	places places
	// rulesEditedAt is when the administrator last replaced rules.cfg, or 0.
	rulesEditedAt time.Duration
	// roundsSinceEdit counts the statuses that pve-ha-go masters have written since then.
	roundsSinceEdit int
	hadPerlMaster   bool

	moves            []*trueMove
	commands         map[string]*trueMove // by UID
	recoveries       map[route]int
	nativeRecoveries map[route]int    // those of pve-ha-go masters
	found            map[location]int // how often a master has found a guest there instead of on its node
	foundAfterLoss   map[route]int    // the same, when that node was lost
}

func newMoveLog(c *cluster.Cluster) moveLog {
	return moveLog{
		c:                c,
		terms:            map[string]*term{},
		places:           newPlaces(),
		commands:         map[string]*trueMove{},
		recoveries:       map[route]int{},
		nativeRecoveries: map[route]int{},
		found:            map[location]int{},
		foundAfterLoss:   map[route]int{},
	}
}

// trueMove is a command to move a service, or its recovery.
type trueMove struct {
	route
	at       time.Duration
	cause    history.Cause
	possible []history.Cause // all whose conditions held at that time
	// separates means that a failback also ends the stay beside a service from which a rule keeps this one apart.
	separates bool

	term      *term
	native    bool      // a pve-ha-go master decided on the move
	inherited bool      // the master has carried out a command that an earlier one had left in the status
	renews    *trueMove // the earlier command for the same move, which this one renews
	// recorder is the pve-ha-go master that has learnt at recordedAt that its write or rename has succeeded.
	recorder   *cluster.Daemon
	recordedAt time.Duration
}

// String returns the time, the nodes and the cause.
func (m *trueMove) String() string {
	return fmt.Sprintf("%.2f %s>%s %s", m.at.Seconds(), m.from, m.to, m.cause)
}

// hasCause reports whether that is the cause of the move. A failback that separates two services has two.
func (m *trueMove) hasCause(cause history.Cause) bool {
	return cause == m.cause || m.separates && cause == history.CauseRule
}

// isRecorded reports whether a pve-ha-go master has written a status with the move, and has lived to record it.
func (m *trueMove) isRecorded() bool {
	return m.recorder != nil && m.recorder.WroteAfter(m.recordedAt)
}

// hasRecordedCause reports whether the move was also recorded by the master that decided on it,
// which alone knows the cause.
func (m *trueMove) hasRecordedCause() bool {
	if m.renews != nil {
		return m.isRecorded() && m.renews.hasRecordedCause()
	}
	return m.isRecorded() && !m.inherited
}

// runningCRM returns the node whose CRM is the process that runs now, or nil.
func (t *moveLog) runningCRM() *cluster.Node {
	for _, n := range t.c.Nodes {
		if n.CRM != nil && n.CRM.IsCurrent() {
			return n
		}
	}
	return nil
}

// tookOver is called by a CRM that becomes master, with the status from which it continues, or nil.
func (t *moveLog) tookOver(status *ha.ManagerStatus) {
	n := t.runningCRM()
	if n == nil {
		return
	}
	if status == nil {
		status = &ha.ManagerStatus{}
	}
	t.read(n, status)
	t.terms[n.Name] = newTerm(t, n, status)
	t.hadPerlMaster = t.hadPerlMaster || n.Stacks[cluster.NameCRM] == scenario.Perl
}

// logged is called by a CRM with each line of its log.
func (t *moveLog) logged(e ha.Entry) {
	if n := t.runningCRM(); n != nil && t.terms[n.Name] != nil {
		t.terms[n.Name].logged(e)
	}
}

// read notes the status that a node has. It may be a new one, because a write can take effect although its call fails.
func (t *moveLog) read(n *cluster.Node, status *ha.ManagerStatus) {
	if writer := t.terms[status.MasterNode]; writer != nil {
		t.noteCommands(writer, status)
		t.places.derived(writer.status, status)
	}
	t.places.copied(n.Name, status)
}

// written notes a status that a master has written.
func (t *moveLog) written(p *cluster.Process, status *ha.ManagerStatus) {
	if writer := t.terms[p.Host.Name]; writer != nil && status != nil {
		t.read(p.Host, status)
		writer.wrote(status)
	}
}

// acknowledged is called when a pve-ha-go master learns that its status was written.
func (t *moveLog) acknowledged(master *cluster.Daemon, status *ha.ManagerStatus) {
	t.written(master.Process, status)
	t.roundsSinceEdit++
	for _, s := range status.ServiceStatus {
		m := t.commands[s.UID]
		if m != nil && m.recorder == nil && m.term == t.terms[master.Host.Name] && history.EntryOf(s).Moving() {
			m.recorder, m.recordedAt = master, t.c.Loop.Now()
		}
	}
}

// noteCommands adds a move for each UID that is new.
func (t *moveLog) noteCommands(writer *term, status *ha.ManagerStatus) {
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		if !history.EntryOf(s).Moving() || s.Node == s.Target || t.commands[s.UID] != nil {
			continue
		}
		if s.Target == "" && status.Disarm != nil && status.Disarm.Mode == ha.DisarmIgnore {
			continue // suspended, and no command
		}
		m := writer.command(route{sid, s.Node, s.Target})
		t.commands[s.UID] = m
		t.moves = append(t.moves, m)
	}
}

// renamed notes that the configuration of a guest has moved.
func (t *moveLog) renamed(p *cluster.Process, sid ha.SID, from, to string) {
	if p.Name != cluster.NameCRM || from == to {
		return
	}
	r, now := route{sid, from, to}, t.c.Loop.Now()
	master := t.terms[p.Host.Name]
	if master != nil && master.reassigns(r) { // that is the end of a command, and no recovery
		return
	}
	t.recoveries[r]++
	if master != nil {
		master.recovered(r)
	}
	if p.Host.Stacks[cluster.NameCRM] == scenario.Native {
		t.nativeRecoveries[r]++
	}
	t.moves = append(t.moves, &trueMove{route: r, at: now, cause: history.CauseRecovery, recorder: p.Host.CRM, recordedAt: now})
}

func (t *moveLog) movesOf(sid ha.SID) string {
	var moves []string
	for _, m := range t.moves {
		if m.sid == sid {
			moves = append(moves, m.String())
		}
	}
	return strings.Join(moves, ", ")
}

// rulesAreNew reports whether the rules were edited within the master's last round. A move to a preferred node is
// then caused by the rule, and is no failback, because no node has returned.
func (t *moveLog) rulesAreNew() bool {
	const round = 10 * time.Second
	appliedEarlier := t.roundsSinceEdit > 1 // the first round may have begun before the edit
	return t.rulesEditedAt > 0 && !appliedEarlier && t.c.Loop.Now()-t.rulesEditedAt <= round
}
