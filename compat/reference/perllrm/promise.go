package perllrm

import (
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

// amendStatus is for an LRM that must not write its own status yet. It takes part in the roll call, and
// leaves the rest as an earlier process wrote it, but for the promise: the node may have longer timeouts
// now, so the LRM must not take its lock before that is gone. It returns false if it may still be there.
func (l *LRM) amendStatus() bool {
	old, err := l.env.ReadLRMStatus(l.env.NodeName())
	if err == nil && (old.Promise != 0 || old.Farewell != "" || !old.Answer.Equal(l.answer)) {
		status := old.Clone()
		status.Promise, status.Watchdog, status.Answer, status.Guests = 0, ha.Timeouts{}, l.answer, l.warden.guests
		status.Farewell = ""
		err = l.env.WriteLRMStatus(status)
	}
	if err != nil && !ha.OfOneFile(err) { // then the master cannot read a promise either
		l.complain(ha.LevelErr, "", "unable to write lrm status file - %v", err)
		return false
	}
	return true
}
