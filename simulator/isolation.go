package simulator

import (
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/isolation"
)

// The values of the setting "on-isolation".
const (
	isolationReset = "reset"
	isolationStop  = "stop"
)

// isolator stops the guests of a node in place of a reset. In the simulation that takes no time, and never fails.
type isolator struct{ *env }

var _ isolation.Env = isolator{}

// IsolationPolicy leaves the time of a round for the stop, so that the LRM has a turn in it.
func (i isolator) IsolationPolicy() (policy ha.IsolationPolicy, hang time.Duration, err error) {
	policy = ha.IsolationPolicy{Stop: i.cfs.dc.onIsolation == isolationStop, StopTime: 2 * fullRoundTime}
	if i.hw.byEvents {
		policy.StopTime = ha.DefaultStopTime
	}
	return policy, 0, nil
}

// HasPerlDaemons is false, as a simulated cluster has only one stack.
func (i isolator) HasPerlDaemons() (bool, error) { return false, nil }

// LastServices implements [isolation.Env].
func (i isolator) LastServices() map[ha.SID]ha.ServiceConfig { return nil } // the files are never out of reach

// Limit has nothing to do, as no call hangs.
func (i isolator) Limit(ha.Instant) {}

// Killed is never so, as no write outlives its guest.
func (i isolator) Killed(ha.SID) bool { return false }

// Quiesce implements [isolation.Env].
func (i isolator) Quiesce(guests []ha.SID, _ ha.Instant, _ func() bool) ([]ha.SID, error) {
	ended := slices.DeleteFunc(slices.Clone(guests), func(sid ha.SID) bool { return !i.node.hasProcess(sid) })
	for _, sid := range ended {
		delete(i.node.running, sid)
		delete(i.node.idleQEMUs, sid)
	}
	return ended, nil
}

// Rejoin implements [isolation.Env].
func (i isolator) Rejoin() { i.node.workers = nil }

// LoadIsolation implements [isolation.Env].
func (i isolator) LoadIsolation() *ha.Isolation { return i.node.isolated }

// SaveIsolation implements [isolation.Env].
func (i isolator) SaveIsolation(record *ha.Isolation) { i.node.isolated = record }

// RemoveLock implements [isolation.Env].
func (i isolator) RemoveLock(sid ha.SID, locks []string) (string, error) {
	if g := i.cfs.guests[sid]; g == nil || g.Node != i.node.name {
		return "", nil
	}
	return i.RemoveLocks(sid, locks, i.node.name)
}

// AlertIsolation logs the subject of the notification.
func (i isolator) AlertIsolation(subject, text string) { i.Alert(subject, text) }
