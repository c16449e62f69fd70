package simulator

import (
	"pveha/internal/ha"
)

// All simulated nodes share one copy of the files, so the sync barrier has nothing to prove. The storms have
// a copy on each node.

// EnsureCurrent reports whether the node has quorum.
func (m membership) EnsureCurrent() bool { return m.Quorate() }

// Awaited returns no node.
func (m membership) Awaited() []string { return nil }

// Unverified returns no node.
func (m membership) Unverified() []string { return nil }

// Confirm has nobody to tell.
func (m membership) Confirm(string, ha.Confirmation) error { return nil }

// StandingConfirmation returns none: only the command tells the master.
func (m membership) StandingConfirmation(string) (ha.Confirmation, bool) {
	return ha.Confirmation{}, false
}

// EnsureFresh is true, as no status is ever rolled back.
func (m membership) EnsureFresh(string, *ha.LRMStatus) bool { return true }

// PrepareAnswer says nothing.
func (m membership) PrepareAnswer() (ha.Answer, bool) { return ha.Answer{}, true }

// StopWatching has no record to end.
func (m membership) StopWatching() {}

// RestartBarrier has nobody to ask.
func (m membership) RestartBarrier() {}

// EnsureReplicated reports whether there is a status.
func (m mount) EnsureReplicated() bool {
	status, err := m.ReadManagerStatus()
	return err == nil && status.MasterNode != ""
}

// EnsureGuestLists is true, as no list is ever lost.
func (m membership) EnsureGuestLists() bool { return true }

// CollectReplies counts the status of each online node as current.
func (m membership) CollectReplies() ha.Replies {
	online, err := m.Online()
	return ha.Replies{Current: online, Complete: err == nil}
}

// ReportUnprotected issues no report.
func (m membership) ReportUnprotected([]ha.SID) (version int64) { return 0 }

// CollectClaims returns none, as the files show everything.
func (m membership) CollectClaims() ([]ha.Claim, error) { return nil, nil }

// VoidReport has no report to withdraw.
func (m membership) VoidReport(string) {}

// ListIsVoid is false, as there are no reports.
func (m membership) ListIsVoid(string, *ha.LRMStatus) bool { return false }

// JoinedRecently is false, as no join replaces the files.
func (m membership) JoinedRecently() bool { return false }

// ExplainNotCurrent names no node, as there is no sync barrier.
func (m membership) ExplainNotCurrent() ha.Wait { return ha.WaitCurrent.UntilEvent() }

// ExplainNotListed returns no wait, as Listed is always true.
func (m membership) ExplainNotListed() ha.Wait { return ha.Wait{} }

// ReportGuests issues no report.
func (m membership) ReportGuests(map[ha.SID]bool) {}

// HasBootedSince is false, as there are no reports.
func (m membership) HasBootedSince(string, *ha.LRMStatus) bool { return false }

// IsDown is false, so a list expires only by its age.
func (m membership) IsDown(string) bool { return false }

// HasEmptyReport returns true, because no reports are kept.
func (m membership) HasEmptyReport() bool { return true }
