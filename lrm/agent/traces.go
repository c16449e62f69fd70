package agent

import "pveha/internal/ha"

// MayStillAct implements the method of lrm.Host. A start task holds the lock of the guest's configuration until the guest has a
// process, also if its worker has died. A guest that has run has a record until its stop is verified.
func (a *Agent) MayStillAct(sid ha.SID) bool {
	for _, lock := range []string{a.actionLock(sid), a.cfg.Paths.configLock(sid)} {
		if held, err := locked(lock); held || err != nil {
			return true
		}
	}
	return a.cfg.Remains == nil || a.cfg.Remains.HasRecord(sid)
}
