package whatif

import (
	"pveha/crm/feasible"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/platform"
)

// This file simulates an LRM whose node cannot start a guest.

// forgetFitness hides what the LRMs say about their nodes from a master that would ignore it.
func (w *world) forgetFitness() {
	if w.status.MovesUnstarted() || !w.hasMaster() {
		return
	}
	for _, lrm := range w.lrms {
		lrm.Fitness = ha.Fitness{}
	}
}

// withholds reports whether an LRM does not execute the command of a service, because it is a reassignment or the node is unfit.
func (w *world) withholds(sid ha.SID, s *ha.ServiceStatus, lrm *ha.LRMStatus) bool {
	if s.Unstarted.Reassign {
		lazymap.Set(&lrm.Yielded, sid, s.UID)
		return true
	}
	why := w.Model.lrms[s.Node].WhyUnfit()
	if why == "" {
		return false
	}
	if s.State == ha.Started && !s.Running {
		reason := feasible.Reason{Verdict: feasible.No, Text: platform.Sprintf("that node cannot run {guests}, because %.200s", why)}
		w.fail(sid, s.Node, feasible.Answer{Verdict: feasible.No, Reasons: []feasible.Reason{reason}})
		w.blocked[sid] = true
	}
	return true
}

// hinders reports whether a failed start has no result, because the master has expected it to fail.
func (w *world) hinders(sid ha.SID, s *ha.ServiceStatus, lrm *ha.LRMStatus) bool {
	if s.Unstarted.Obstacle.For == "" {
		return false
	}
	lrm.Hindered = append(lrm.Hindered, sid) // the services are visited in order
	w.blocked[sid] = true
	return true
}

// leavesSoon reports whether the master has yet to look at a blocked guest, or is about to move it to a better node.
func (w *world) leavesSoon(sid ha.SID) bool {
	record := w.status.UnstartedOf(sid)
	isTracked := w.status.MovesUnstarted() && w.lrms[w.status.ServiceStatus[sid].Node].ReportsFitness()
	return isTracked && (record.Since == 0 || record.Better != 0)
}
