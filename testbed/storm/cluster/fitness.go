package cluster

import (
	"errors"
	"slices"
	"time"

	"pveha/internal/ha"
)

// crmDefectAge is for how long the real LRM counts the crashes of the CRM.
const crmDefectAge = 10 * time.Minute

// localHost implements lrm.Host.
type localHost struct{ node *Node }

func (h localHost) CheckWatchdog() error {
	if h.node.Mux.Resetting || h.node.LacksMux() {
		return errNoMux
	}
	return nil
}

func (h localHost) CheckCRM() error {
	if h.node.crashesSince(NameCRM, crmDefectAge) >= repeatedCrashes {
		return errors.New("its CRM keeps crashing")
	}
	if h.node.CRM == nil || h.node.CRM.Dead() {
		return errors.New("its CRM does not run")
	}
	return nil
}

func (localHost) Report(bool) *ha.NodeReport { return &ha.NodeReport{} }

func (h localHost) MayStillAct(sid ha.SID) bool {
	hasTask := slices.ContainsFunc(h.node.TaskLog, func(t *Task) bool { return t.SID == sid && t.Running() })
	return hasTask || h.node.HasUnverifiedStop(sid)
}

// HasUnverifiedStop reports whether a guest has run here since the boot, and no worker has since found that it is gone
// with all its writes.
func (n *Node) HasUnverifiedStop(sid ha.SID) bool { return n.unverified[sid] || n.Disks.Late[sid] }

// verifyStop is called when a worker has inspected a guest.
func (n *Node) verifyStop(sid ha.SID) {
	if !n.HasProcess(sid) {
		delete(n.unverified, sid)
	}
}
