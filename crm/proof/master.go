package proof

import (
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// SuspectMaster returns the master that has written a status, and whether it was lost with its lock.
func (j *Detector) SuspectMaster(status *ha.ManagerStatus) (h Suspect, lost bool) {
	h = Suspect{Node: status.MasterNode, Plan: j.config.Plan(status.MasterNode, status.Promised()), Records: status.Fencing}
	h.Lock, h.lostWith = j.Watch.ManagerLock(status)
	return h, h.lostWith
}

// Limits for breaking the manager lock, in seconds.
const (
	// maxViewAge is how long the last refresh of the takeover lock may take. It takes a
	// millisecond, which may fall into the next whole second.
	maxViewAge = 1
	// expiryMargin is how long the lock must still last. It covers calls that are late, and
	// wall clocks that differ.
	expiryMargin = 10
)

// MayBreakManagerLock reports whether the lock of a dead master may be broken now, after a refresh of the
// takeover lock that began at a time.
//
// Any CRM takes an expired lock without the takeover lock. If it does so between the check of
// the stamp and the removal, this node removes the new master's lock, and there are two
// masters. So a lock that may expire soon is left alone. And the check counts only if the
// refresh was quick: this node has the messages up to when it began, and may lack later ones.
func MayBreakManagerLock(lock fence.LockHistory, began, now ha.Epoch) bool {
	return now-began <= maxViewAge && now+expiryMargin <= lock.Expires
}
