package cluster

import (
	"errors"
	"slices"
	"time"

	"pveha/internal/ha"
)

// crmDefectAge is for how long the real LRM counts the crashes of the CRM.
const crmDefectAge = 10 * time.Minute

// CRMHangTime is the longest time after the last round of a CRM at which the real LRM finds its counters stale.
const CRMHangTime = 90 * time.Second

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
	// Scenarios without obstacles keep their course.
	if c := h.node.Cluster; c.HasObstacles && c.Loop.Now()-h.node.CRM.roundBegan > CRMHangTime {
		return errors.New("its CRM hangs")
	}
	return nil
}

// Report has the only finding of "doctor --local" whose cause is simulated.
func (h localHost) Report(bool) *ha.NodeReport {
	if h.node.Driver().Resets() {
		return &ha.NodeReport{}
	}
	const text = "soft_noboot keeps softdog from resetting this node, so its guests run twice if it is cut off"
	return &ha.NodeReport{Findings: []ha.NodeFinding{{Check: "watchdog-no-reset", Severity: "critical", File: "/proc/cmdline", Text: text}}}
}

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
