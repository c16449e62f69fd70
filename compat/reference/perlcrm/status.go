package perlcrm

import (
	"bytes"
	"errors"

	"pveha/internal/ha"
)

// writtenStatus is the manager status as this master wrote it last.
type writtenStatus struct {
	text    []byte                  // without time and imbalance; nil before the first write
	changed ha.Epoch                // when another text was written, or may have been
	nodes   map[string]ha.NodeState // in the status; before the first write those of the last master
	locked  map[string]bool         // nodes whose agent lock this master has taken since
}

var errLockLost = errors.New("manager lock was lost in this round, status is not written")

// writeStatus writes the status. An extra round writes it only when it has changed.
// A full round always does: ha-manager takes the master for dead when its status is
// older than 30 seconds.
func (r *round) writeStatus() error {
	r.lock.Progress()
	if r.lock.Lapsed() || r.native() && !r.env.Current() {
		return errLockLost // another master may have written a newer one
	}
	r.status.NodeStatus = r.nodes.Statuses()
	r.status.ServiceStatus = r.services
	r.status.Promise, r.status.Watchdog = r.promise()
	r.updateRecords()
	defer r.hideWaitingOptions()()
	r.status.Timestamp, r.status.Imbalance = 0, nil // they are no reason to write
	status, text := r.fitted()
	same := bytes.Equal(r.written.text, text)
	if same && r.extra && !r.behind() {
		return nil
	}
	r.status.Timestamp, r.status.Imbalance = r.env.Now(), new(r.usage.Imbalance())
	status.Timestamp, status.Imbalance = r.status.Timestamp, r.status.Imbalance
	err := r.env.WriteManagerStatus(status)
	if !same {
		r.written.changed = r.env.Monotonic() // after an error, too: it may have been written
	}
	if err != nil {
		r.failure.status = true
		return r.writeFailed(err)
	}
	r.failure = writeFailure{}
	if r.Observer != nil && !same {
		r.Observer.Wrote(r.status)
	}
	r.written.text, r.written.nodes = text, r.status.NodeStatus
	clear(r.written.locked)
	return nil
}

// settleTime is how old the last change of the status must be, in seconds, before a
// master releases the lock. A CRM of the Perl stack that takes over uses the status
// as it was when it began to try for the lock, up to six seconds before. It would
// repeat orders that have been carried out meanwhile. To move a guest off a node
// that it has left, for example, ends in state error.
const settleTime = 7

// settlesIn returns for how many seconds the lock must still be kept because of
// settleTime, zero or less when it may be released.
func (m *Manager) settlesIn() ha.Epoch {
	if !m.native() || m.written.text == nil {
		return 0
	}
	return m.written.changed + settleTime - m.env.Monotonic()
}
