package lrm

import (
	"errors"

	"pveha/internal/ha"
)

// promise returns what the status tells the master: the timeouts by which this node is reset
// if it cannot refresh its lock. An LRM that ends or disarms promises nothing, because it may
// close its watchdog while guests run.
func (l *LRM) promise() ha.Timeouts {
	if !l.holdsLock() || l.mode != ha.ModeActive && l.mode != ha.ModeMaintenance {
		return ha.Timeouts{}
	}
	return l.lock.Promise()
}

// withdrawPromise removes the promise of an earlier process from the status, and leaves the
// rest as it is. The LRM must not take its lock before, because the node may have longer
// timeouts now. It returns false if the promise may still be there.
func (l *LRM) withdrawPromise() bool {
	status, err := l.env.ReadLRMStatus(l.env.NodeName())
	if err == nil && status.Promise != 0 {
		status = status.Clone()
		status.Promise, status.Watchdog = 0, ha.Timeouts{}
		err = l.env.WriteLRMStatus(status)
	}
	var damaged *ha.StatusError // then the master cannot read a promise either
	if err != nil && !errors.As(err, &damaged) {
		l.complain(ha.LevelErr, "", "unable to write lrm status file - %v", err)
		return false
	}
	return true
}
