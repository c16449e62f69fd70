package perlcrm

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// SilentAfter is how old the status of an LRM may become, in seconds, before its
// node takes no more services. An LRM without work writes every 20 to 30 seconds.
const SilentAfter = 60

// lrm is what the master knows of an LRM from its status file.
type lrm struct {
	known      bool        // its status could be read at least once
	written    ha.Epoch    // time stamp of the status, by the wall clock of its node
	changedAt  ha.Epoch    // when the time stamp changed last, by our own clock
	readAt     ha.Epoch    // when the status was read last: a round may take longer than SilentAfter
	awayUntil  ha.Epoch    // when its node was last seen offline, by our own clock; 0: never
	promise    ha.Timeouts // in the status, see [ha.LRMStatus]
	mode       ha.LRMMode  // as read last, "" for never
	unreadable bool        // its status could not be read the last time
}

// lrm returns what is known of the LRM of a node.
func (m *Manager) lrm(node string) *lrm {
	l := m.lrms[node]
	if l == nil {
		l = &lrm{}
		m.lrms[node] = l
	}
	return l
}

// readLRMs reads the results and modes of the LRMs of all known nodes.
func (r *round) readLRMs() error {
	r.results, r.modes, r.statuses = map[string]ha.Result{}, map[string]ha.LRMMode{}, map[string]*ha.LRMStatus{}
	for _, node := range r.nodes.Nodes() {
		if member, known := r.members[node]; known && !member.Online {
			r.lrm(node).awayUntil = r.began
		}
		status, err := r.readLRM(node)
		if err != nil {
			return err
		}
		r.lock.Progress()
		if status == nil {
			r.modes[node] = r.lastMode(node)
			continue
		}
		r.modes[node], r.statuses[node] = status.Mode, status
		if status.Extra["mode"] != nil { // in an unknown shape
			r.modes[node] = r.lastMode(node)
		} else if status.Mode == "" {
			r.modes[node] = ha.ModeActive
		}
		r.lrm(node).mode = r.modes[node]
		for uid, result := range status.Results {
			if _, dup := r.results[uid]; !dup {
				r.results[uid] = result
			}
		}
	}
	return nil
}

// readNewLRMs reads the status of LRMs whose nodes have just joined: they may take
// services in this round.
func (r *round) readNewLRMs() error {
	for _, node := range r.nodes.Nodes() {
		if r.lrm(node).known || !r.native() {
			continue
		}
		if _, err := r.readLRM(node); err != nil {
			return err
		}
	}
	return nil
}

// readLRM reads the status of an LRM. It returns nil when the file is damaged: then
// no service moves to that node, and the results of its orders are not known. An
// error means that the file system is away.
func (r *round) readLRM(node string) (*ha.LRMStatus, error) {
	subject := "the LRM of " + node
	status, err := r.env.ReadLRMStatus(node)
	if err == nil {
		delete(r.logged.problems, subject)
		note(&r.inputs.LRMs, node, status)
		r.lrm(node).update(status.Timestamp, r.env)
		r.lrm(node).promise = status.Promised()
		return status, nil
	}
	var damaged *ha.StatusError
	if !r.native() || !errors.As(err, &damaged) {
		return nil, err
	}
	r.lrm(node).unreadable, r.lrm(node).promise = true, ha.Timeouts{}
	advice := "restart its LRM, or remove the file if the node is gone"
	if node == "" || strings.Contains(node, "/") {
		advice = "it is no name of a node, and is forgotten after an hour"
	}
	r.logProblem(subject, ha.Entry{Level: ha.LevelErr, Node: node, Text: fmt.Sprintf("node '%s' takes no services, and no results "+
		"are had from it: %v - %s", node, err, advice)})
	return nil, nil //nolint:nilnil // as documented
}

// update notes that the status was read, and its time stamp. The clock of that node
// may differ from ours, so only a time stamp that changes proves that the LRM is
// alive. The first one is compared with our wall clock.
func (l *lrm) update(written ha.Epoch, clock ha.Clock) {
	now := clock.Monotonic()
	switch {
	case !l.known:
		l.changedAt = now - max(clock.Now()-written, 0)
	case l.written != written:
		l.changedAt = now
	}
	l.known, l.unreadable, l.written, l.readAt = true, false, written, now
}

// lastMode returns the last known mode of an LRM whose status cannot be read.
func (m *Manager) lastMode(node string) ha.LRMMode {
	switch mode := m.lrm(node).mode; {
	case mode != "":
		return mode
	case m.nodes.State(node) == ha.NodeMaintenance:
		return ha.ModeMaintenance
	}
	return ha.ModeUnknown
}

// silent reports whether the LRM of a node seems to be dead or to hang. It would not
// start a service that moved there, and a VM that moved there while running would
// have neither lock nor watchdog. The Perl stack does not check this.
func (m *Manager) silent(node string) bool {
	if !m.native() {
		return false
	}
	l := m.lrm(node)
	return !l.known || l.unreadable || l.readAt-l.changedAt > SilentAfter
}

// boots reports whether a node has joined so lately that its LRM may not have started yet.
func (m *Manager) boots(node string) bool {
	away := m.lrm(node).awayUntil
	return away != 0 && m.nodes.Online(node) && m.env.Monotonic()-away <= SilentAfter
}

// closed reports whether the master sends no service to a node although it is online.
func (r *round) closed(node string) bool { return r.silent(node) || r.leaving(node) }

// leaving reports whether the LRM of a node is about to end, perhaps with the node. It would not
// start a service that moved there. The Perl stack does not check this.
func (r *round) leaving(node string) bool {
	return r.native() && (r.modes[node] == ha.ModeShutdown || r.modes[node] == ha.ModeRestart)
}

// targets returns the nodes that can take a service which is on the node current.
// The service may always stay there.
func (r *round) targets(current string) []string {
	nodes := r.usage.Nodes()
	if r.noneClosed { // as always but after failures, and asked for each service
		return nodes
	}
	closed := func(node string) bool { return node != current && r.closed(node) }
	if !slices.ContainsFunc(nodes, closed) {
		return nodes
	}
	return slices.DeleteFunc(slices.Clone(nodes), closed)
}
