package storm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// truth records which services really moved, and why. It is independent of the flight recorder's
// events, and is derived from the status files, the renames of guest configurations, the masters'
// logs and the rules.
type truth struct {
	c      *Cluster
	terms  map[string]*term // the latest of each node
	places places
	// rulesEditedAt is when the administrator last replaced rules.cfg, or 0.
	rulesEditedAt time.Duration
	hadPerlMaster bool

	moves          []*trueMove
	orders         map[string]*trueMove // by UID
	recoveries     map[route]int
	ourRecoveries  map[route]int    // those of pve-ha-go masters
	found          map[location]int // how often a master has found a guest there instead of on its node
	foundAfterLoss map[route]int    // the same, when that node was lost
}

func newTruth(c *Cluster) truth {
	return truth{
		c:              c,
		terms:          map[string]*term{},
		places:         newPlaces(),
		orders:         map[string]*trueMove{},
		recoveries:     map[route]int{},
		ourRecoveries:  map[route]int{},
		found:          map[location]int{},
		foundAfterLoss: map[route]int{},
	}
}

// trueMove is a command to move a service, or its recovery.
type trueMove struct {
	route
	at       time.Duration
	cause    history.Cause
	possible []history.Cause // all whose conditions held at that time

	term      *term
	ours      bool      // a pve-ha-go master decided on the move
	inherited bool      // the master has carried out a command that an earlier one had left in the status
	renews    *trueMove // the earlier command for the same move, which this one renews
	// recorder is the pve-ha-go master that has learnt at recordedAt that its write or rename has succeeded.
	recorder   *daemon
	recordedAt time.Duration
}

// String returns the time, the nodes and the cause.
func (m *trueMove) String() string {
	return fmt.Sprintf("%.2f %s>%s %s", m.at.Seconds(), m.from, m.to, m.cause)
}

// isRecorded reports whether a pve-ha-go master has written a status with the move, and has lived to record it.
func (m *trueMove) isRecorded() bool {
	return m.recorder != nil && m.recorder.wroteAfter(m.recordedAt)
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
func (t *truth) runningCRM() *node {
	for _, n := range t.c.nodes {
		if n.crm != nil && n.crm.Process == t.c.loop.Running() {
			return n
		}
	}
	return nil
}

// tookOver is called by a CRM that becomes master, with the status from which it continues, or nil.
func (t *truth) tookOver(status *ha.ManagerStatus) {
	n := t.runningCRM()
	if n == nil {
		return
	}
	if status == nil {
		status = &ha.ManagerStatus{}
	}
	t.read(n, status)
	t.terms[n.name] = newTerm(t, n, status)
	t.hadPerlMaster = t.hadPerlMaster || n.stacks[nameCRM] == Perl
}

// logged is called by a CRM with each line of its log.
func (t *truth) logged(e ha.Entry) {
	if n := t.runningCRM(); n != nil && t.terms[n.name] != nil {
		t.terms[n.name].logged(e)
	}
}

// read notes the status that a node has. It may be a new one, because a write can take effect although its call fails.
func (t *truth) read(n *node, status *ha.ManagerStatus) {
	if writer := t.terms[status.MasterNode]; writer != nil {
		t.noteOrders(writer, status)
		t.places.derived(writer.status, status)
	}
	t.places.copied(n.name, status)
}

// written notes a status that a master has written.
func (t *truth) written(p *process, status *ha.ManagerStatus) {
	if writer := t.terms[p.node.name]; writer != nil && status != nil {
		t.read(p.node, status)
		writer.wrote(status)
	}
}

// acknowledged is called when a pve-ha-go master learns that its status was written.
func (t *truth) acknowledged(master *daemon, status *ha.ManagerStatus) {
	t.written(master.process, status)
	for _, s := range status.ServiceStatus {
		m := t.orders[s.UID]
		if m != nil && m.recorder == nil && m.term == t.terms[master.node.name] && history.EntryOf(s).Moving() {
			m.recorder, m.recordedAt = master, t.c.loop.Now()
		}
	}
}

// noteOrders adds a move for each UID that is new.
func (t *truth) noteOrders(writer *term, status *ha.ManagerStatus) {
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		if !history.EntryOf(s).Moving() || s.Node == s.Target || t.orders[s.UID] != nil {
			continue
		}
		if s.Target == "" && status.Disarm != nil && status.Disarm.Mode == ha.DisarmIgnore {
			continue // suspended, and no command
		}
		m := writer.order(route{sid, s.Node, s.Target})
		t.orders[s.UID] = m
		t.moves = append(t.moves, m)
	}
}

// renamed notes that the configuration of a guest has moved.
func (t *truth) renamed(p *process, sid ha.SID, from, to string) {
	if p.name != nameCRM || from == to {
		return
	}
	r, now := route{sid, from, to}, t.c.loop.Now()
	t.recoveries[r]++
	if p.node.stacks[nameCRM] == Native {
		t.ourRecoveries[r]++
	}
	t.moves = append(t.moves, &trueMove{route: r, at: now, cause: history.CauseRecovery, recorder: p.node.crm, recordedAt: now})
}

func (t *truth) movesOf(sid ha.SID) string {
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
func (t *truth) rulesAreNew() bool {
	const round = 10 * time.Second
	return t.rulesEditedAt > 0 && t.c.loop.Now()-t.rulesEditedAt <= round
}
