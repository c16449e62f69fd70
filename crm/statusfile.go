package crm

import (
	"bytes"
	"errors"
	"slices"

	"pveha/crm/internal/capacity"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/internal/release"
)

var (
	errLockLost    = errors.New("manager lock was lost in this round, status is not written")
	errWriteFailed = errors.New("the manager status cannot be written")
)

// statusFile is the manager status of one master: as it was decided last, and as it was written.
type statusFile struct {
	env      Env
	lock     *lease.Lease // the manager lock
	journal  *journal
	observer Observer
	shrinker capacity.Shrinker
	publish  func(*ha.ManagerStatus, ha.Timeouts) // see [fencer.publish]

	status *ha.ManagerStatus  // as it was decided last, with effects that are all carried out
	waits  map[ha.SID]ha.Wait // of the last round

	text    []byte                  // as it was written, without time and imbalance; nil before the first write
	changed ha.Instant              // when another text was written, or may have been
	nodes   map[string]ha.NodeState // in the file; before the first write those of the last master
	locked  map[string]bool         // nodes whose agent lock this master has taken since
	failure writeFailure
	retried bool // a failed write was retried in this round, see retryFailedWrite
}

// writeFailure is a series of failed writes of a master, since it last wrote its status.
type writeFailure struct {
	err    error // the last one; nil: there is no series
	since  ha.Instant
	status bool // a write of the status was among them
}

// write writes the status. An extra round writes it only when it has changed.
// A full round always does: ha-manager takes the master for dead when its status is
// older than 30 seconds.
func (f *statusFile) write() error {
	f.lock.Progress()
	if f.lock.Lapsed() || !f.env.EnsureCurrent() {
		return errLockLost // another master may have written a newer one
	}
	f.publish(f.status, f.lock.PublishedTimeouts())
	if f.status.TracksProtection() {
		f.status.Proofs.Steers = true
	}
	defer f.hideWaitingOptions()()
	imbalance := f.status.Imbalance
	f.status.Timestamp, f.status.Imbalance = 0, nil // they are no reason to write
	fitted, text := f.shrinker.Fit(f.status)
	if fitted != f.status {
		f.journal.logRepeated(ha.Entry{Level: ha.LevelWarning, Text: "the manager status is too large, and is written without some details"})
	}
	f.status.Timestamp, f.status.Imbalance = f.env.Now(), imbalance
	fitted.Timestamp, fitted.Imbalance = f.status.Timestamp, imbalance
	same := bytes.Equal(f.text, text)
	if same && !f.journal.full && !f.failure.status {
		return nil
	}
	err := f.env.WriteManagerStatus(f.withWaits(fitted))
	if !same {
		f.changed = f.env.Monotonic() // after an error, too: it may have been written
	}
	if err != nil {
		f.failure.status = true
		return f.noteFailure(err)
	}
	f.failure = writeFailure{}
	if f.observer != nil && !same {
		f.observer.Wrote(f.status)
	}
	f.text, f.nodes = text, f.status.NodeStatus
	clear(f.locked)
	return nil
}

// announce refreshes the manager lock and writes the status. If both succeed, this
// node is master and has quorum, and every node reads of a fencing before it reads
// anything newer. The write at the end of the round logs an error.
func (f *statusFile) announce() bool { return f.lock.Confirm() && f.write() == nil }

// publishOffline executes [fence.PublishOffline]. The write at the end of the round logs an error.
func (f *statusFile) publishOffline(node string) bool {
	if !f.retryFailedWrite() {
		return false
	}
	if f.nodes[node] != ha.NodeOnline {
		return true
	}
	return f.write() == nil
}

// noteFailure notes the error of a write, and returns it.
func (f *statusFile) noteFailure(err error) error {
	if f.failure.err == nil {
		f.failure.since = f.env.Monotonic()
	}
	f.failure.err = err
	return err
}

// retryFailedWrite reports whether the master may execute its decisions. No other node learns of
// them while it cannot write. So after a failed write, it first tries to write again, once per
// round.
func (f *statusFile) retryFailedWrite() bool {
	if f.failure.status && !f.retried {
		f.retried, f.status = true, f.status.Clone() // a write changes it, and it may be the input of the round
		_ = f.write()                                // the write at the end of the round logs the error
	}
	return !f.failure.status
}

// hideWaitingOptions takes the options of waiting moves out of the status while a node may run one of
// pve-ha-go releases that cannot read them. For that node the whole entry would be unreadable, and its
// guest without a watchdog. The master keeps them in memory: restore puts them back.
func (f *statusFile) hideWaitingOptions() (restore func()) {
	waiting := map[*ha.ServiceStatus]ha.MigrateOptions{}
	for _, s := range f.status.ServiceStatus {
		if s.CmdOptions != "" {
			waiting[s] = s.CmdOptions
		}
	}
	if len(waiting) > 0 && slices.ContainsFunc(nodestate.States(f.status.NodeStatus).Nodes(), f.mayNotParseOptions) {
		for s := range waiting {
			s.CmdOptions = ""
		}
	}
	return func() {
		for s, options := range waiting {
			s.CmdOptions = options
		}
	}
}

// mayNotParseOptions reports whether a node may be unable to read a waiting move of three parts. Every
// release of the Perl stack can.
func (f *statusFile) mayNotParseOptions(node string) bool {
	packages, err := f.env.NodeRelease(node)
	if err != nil || packages.MayBeNative {
		return true
	}
	knows, _ := packages.Knows(release.MigrateOptions)
	return packages.Daemons != "" && !knows
}

// writtenByOtherMaster reports whether another master has written the status since this one did. Where two parts of a
// cluster have quorum, or have it in turns, each has a master. When they join, the files of one part win, and
// with them its lock.
func (f *statusFile) writtenByOtherMaster() bool {
	if f.text == nil {
		return false
	}
	status, err := f.env.ReadManagerStatus()
	return err == nil && status.MasterNode != "" && status.MasterNode != f.env.NodeName()
}

// settleTime is how old the last change of the status must be, in seconds, before a
// master releases the lock. A CRM of the Perl stack that takes over uses the status
// as it was when it began to try for the lock, up to six seconds before. It would
// repeat commands that have been carried out meanwhile. To move a guest off a node
// that it has left, for example, ends in state error.
const settleTime = 7

// settlesIn returns for how many seconds the lock must still be kept because of
// settleTime, zero or less when it may be released.
func (f *statusFile) settlesIn() ha.Seconds {
	if f.text == nil {
		return 0
	}
	return (f.changed + settleTime).Sub(f.env.Monotonic())
}
