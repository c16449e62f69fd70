package inventory

import "pveha/internal/ha"

// A VM that a migration has not resumed looks like one that the administrator has paused. The target therefore resumes it
// only on evidence that the task on the source has broken off. That is the source's own statement, [ha.Migration.ResumeOn],
// or a lock that the task has left behind. The lock is the only evidence from a Perl LRM or a release before 0.22.

// sighting is what a review of a record has found.
type sighting struct {
	owner        string // the node with the configuration
	locked       bool   // the configuration has [ha.LockMigrate]
	state        string // of the local process, or running if there is none
	alive        bool   // the guest is known to have a local process
	commanded    bool   // the master requests the move
	sourceOnline bool
}

// arrival is how far this LRM has seen an incoming migration get.
type arrival int

const (
	notArrived arrival = iota
	handedOver         // the source has moved the configuration here
	hasRun             // the guest has run here
)

// noteArrival updates the progress of an incoming migration.
func (m *Migrations) noteArrival(sid ha.SID, record ha.Migration, seen sighting) {
	here := m.round.Node
	hasCopy := seen.alive && !ha.Presence{State: seen.state}.HoldsNoGuest()
	switch {
	case record.From == here, seen.owner != here, !hasCopy:
		delete(m.arrivals, sid)
	case seen.state == ha.RunStateRunning:
		m.arrivals[sid] = hasRun
	case seen.locked: // a master that recovers the guest removes the lock before it moves the configuration
		m.arrivals[sid] = max(m.arrivals[sid], handedOver)
	}
}

// nodeToResume returns [ha.Migration.ResumeOn] for a node that has no received copy to resume itself.
//
// The statement outlasts the command for as long as the target has its record, even if the master has meanwhile requested
// the migration back to this node.
func (m *Migrations) nodeToResume(sid ha.SID, record ha.Migration, seen sighting) string {
	here, entry := m.round.Node, m.round.LocalEntries[sid]
	sending := seen.commanded && record.From == here && entry.State == ha.Migrate
	runsHere := seen.alive && seen.state == ha.RunStateRunning && seen.owner == here
	switch {
	case record.Paused:
		return ""
	case sending && runsHere && sid.Type() == "vm":
		return entry.Target
	case record.ResumeOn == here:
		return ""
	case seen.commanded && record.From == here, m.hasMoveJob(sid):
		return record.ResumeOn
	case record.ResumeOn == seen.owner && m.hasRecordFromHere(sid, seen.owner):
		return record.ResumeOn
	}
	return ""
}

// hasRecordFromHere reports whether another node may still have the record of a migration from this one.
func (m *Migrations) hasRecordFromHere(sid ha.SID, node string) bool {
	status, err := m.env.ReadLRMStatus(node)
	if err != nil {
		return !ha.OfOneFile(err)
	}
	return status.Migrations[sid].From == m.round.Node
}

// NoteSuccess records that the task of a migration from this node has succeeded, so that any pause on the target is the
// administrator's. It must be called before the result is published, which makes the master send its command to the target.
func (m *Migrations) NoteSuccess(sid ha.SID) {
	if record, has := m.open[sid]; has {
		record.ResumeOn = ""
		m.open[sid] = record
	}
}

// reviewTarget returns the updated record of a received process that does not run its guest.
func (m *Migrations) reviewTarget(sid ha.SID, record ha.Migration, seen sighting) ha.Migration {
	here := m.round.Node
	lockIsLeft := seen.owner == here && seen.locked
	arrivedPaused := record.Paused && m.arrivals[sid] == handedOver
	hasArrived := lockIsLeft || arrivedPaused || m.arrivals[sid] == hasRun
	sourceLostEarly := !seen.sourceOnline && !hasArrived
	withdrawn := !seen.commanded && seen.owner != here
	record.Void = record.Void || sourceLostEarly || withdrawn
	requested := record.ResumeOn == here
	if source, err := m.env.ReadLRMStatus(record.From); err == nil {
		sent := source.Migrations[sid]
		requested = sent.ResumeOn == here
		if sent.From == record.From { // otherwise it is the record of the next migration
			record.Paused = sent.Paused
			// If the source has abandoned the migration, it resumes its own copy once this one is marked as void.
			abandoned := seen.owner == record.From && !seen.locked && source.Guests[sid].State == ha.RunStateHanded
			record.Void = record.Void || abandoned
		}
	}
	pausedByAdministrator := record.Paused || m.arrivals[sid] == hasRun
	record.ResumeOn = ""
	if (requested || lockIsLeft) && !pausedByAdministrator && !record.Void {
		record.ResumeOn = here
	}
	return record
}

// noteReclaim records that the configuration was taken back to the only copy of a guest, which is therefore valid.
func (m *Migrations) noteReclaim(sid ha.SID) {
	if record, has := m.open[sid]; has {
		record.Void = false
		m.open[sid] = record
	}
}
