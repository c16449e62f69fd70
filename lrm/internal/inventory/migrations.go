package inventory

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// Migrations records the migrations from and to this node until no lock or process is left of them. If one is
// interrupted, the next command for the guest repairs it, see package action. A "migrate" lock without a record
// belongs to the administrator and is left alone.
type Migrations struct {
	env   Env
	round *view.Round
	queue *queue.Queue            // set by [New]
	open  map[ha.SID]ha.Migration // nil until the records of the previous process are loaded
	// seenAtRest holds the services that this process has seen without a command to move. For any other service, a
	// missing record may have been lost with the previous process.
	seenAtRest map[ha.SID]bool
	arrivals   map[ha.SID]arrival // of the processes that migrations have brought here
}

// NewMigrations returns records that have not been loaded yet.
func NewMigrations(env Env, round *view.Round) *Migrations {
	return &Migrations{env: env, round: round, arrivals: map[ha.SID]arrival{}}
}

// Of returns the record of a guest, which is zero if there is none.
func (m *Migrations) Of(sid ha.SID) ha.Migration { return m.open[sid] }

// All returns a copy of the records.
func (m *Migrations) All() map[ha.SID]ha.Migration { return maps.Clone(m.open) }

// Load reads the records of the previous process from the status, unless it has already done so.
func (m *Migrations) Load() {
	if m.open != nil {
		return
	}
	last, err := m.env.ReadLRMStatus(m.round.Node)
	if err != nil && !ha.OfOneFile(err) {
		return
	}
	m.open, m.seenAtRest = map[ha.SID]ha.Migration{}, map[ha.SID]bool{}
	if err == nil {
		maps.Copy(m.open, last.Migrations)
	}
}

// Update brings the records up to date, and reports whether they have changed.
func (m *Migrations) Update() (changed bool) {
	here := m.round.Node
	m.Load()
	if m.open == nil {
		return false
	}
	before, commanded := maps.Clone(m.open), map[ha.SID]bool{}
	for sid, s := range m.round.LocalEntries {
		if s.State.Moves() || s.ArrivesAt(here) {
			record, has := m.open[sid]
			notBegunHere := !has && s.Node == here && m.seenAtRest[sid]
			if notBegunHere && m.lockedBefore(sid) { // the lock belongs to the administrator
				continue
			}
			if has && s.Node == here && m.awaitsRepair(sid, record) {
				continue
			}
			record.From = s.Node
			m.open[sid], commanded[sid] = record, true
		} else if s.Node == here {
			m.seenAtRest[sid] = true
		}
	}
	maps.DeleteFunc(m.arrivals, func(sid ha.SID, _ arrival) bool { return m.open[sid].From == "" })
	if len(m.open) == 0 {
		return false
	}
	// Read the membership before the configuration: a source that was offline then cannot have moved the
	// configuration since.
	online, err := m.env.Online()
	if err != nil {
		return !maps.Equal(before, m.open)
	}
	if configured, _, err := m.env.Services(); err == nil {
		for _, sid := range slices.Sorted(maps.Keys(m.open)) {
			m.review(sid, configured[sid].Node, commanded[sid], online[m.open[sid].From])
		}
	}
	return !maps.Equal(before, m.open)
}

// lockedBefore reports whether a guest already has the "migrate" lock although this node has not begun to move it.
func (m *Migrations) lockedBefore(sid ha.SID) bool {
	lock, err := m.env.GuestLock(sid, m.round.Node)
	return err == nil && lock == ha.LockMigrate
}

// awaitsRepair reports whether the QEMU process of a migration to this node is still waiting to be resumed or
// killed. The master may request the next migration at once, which must not mistake that process for the running
// guest.
func (m *Migrations) awaitsRepair(sid ha.SID, record ha.Migration) bool {
	alive, _ := m.env.GuestAlive(sid)
	state := ha.RunStateRunning
	if alive && record.From != m.round.Node {
		state = m.env.RunState(sid)
	}
	staysPaused := record.Paused && !record.Void
	return ha.Presence{State: state}.HoldsNoGuest() || state == ha.RunStatePaused && !staysPaused
}

// review updates or drops one record. owner is the node with the configuration, or "" if the service is gone.
func (m *Migrations) review(sid ha.SID, owner string, commanded, sourceOnline bool) {
	if owner == "" {
		delete(m.open, sid)
		return
	}
	lock, err := m.env.GuestLock(sid, owner)
	if err != nil {
		return
	}
	record, here, state := m.open[sid], m.round.Node, ha.RunStateRunning
	alive, known := m.env.GuestAlive(sid)
	if alive || !known {
		state = m.env.RunState(sid)
	}
	seen := sighting{owner: owner, locked: lock == ha.LockMigrate, state: state, alive: alive, commanded: commanded, sourceOnline: sourceOnline}
	m.noteArrival(sid, record, seen)
	switch {
	case state == ha.RunStateRunning:
		record.Void = false
		record.Paused = record.Paused && !alive && record.From == here
		record.ResumeOn = m.nodeToResume(sid, record, seen)
	case record.From == here:
		record.Paused = record.Paused || state == ha.RunStatePaused || state == ha.RunStateUnstarted
		record.ResumeOn = m.nodeToResume(sid, record, seen)
	default:
		record = m.reviewTarget(sid, record, seen)
	}
	m.open[sid] = record
	switch {
	case commanded, m.hasMoveJob(sid): // the migration is not over
	case seen.locked:
	case record.ResumeOn != "" && record.ResumeOn != here: // the target has yet to act on it
	case alive && needsVerdict(record, state):
	default:
		delete(m.open, sid)
	}
}

// needsVerdict reports whether a process in this run state may be what a migration has left behind.
func needsVerdict(record ha.Migration, state string) bool {
	switch {
	case state == "": // QEMU has not answered yet
		return true
	case ha.Presence{State: state}.HoldsNoGuest():
		return true
	}
	return record.Void || state == ha.RunStatePaused && record.ResumeOn != ""
}

// hasMoveJob reports whether a job is going to move a guest. It may lock the guest after the master has withdrawn
// its command, for example because the service was removed.
func (m *Migrations) hasMoveJob(sid ha.SID) bool {
	if m.queue == nil {
		return false
	}
	job, queued := m.queue.Job(sid)
	return queued && job.Command.State.Moves()
}

// Adopt copies the record of a guest from another node, because this node may have been off while the guest was
// moved here.
func (m *Migrations) Adopt(sid ha.SID) {
	for _, node := range slices.Sorted(maps.Keys(m.round.Manager.NodeStatus)) {
		if _, has := m.open[sid]; has || m.open == nil {
			return
		}
		if other, err := m.env.ReadLRMStatus(node); err == nil && other.Migrations[sid].From != "" {
			m.open[sid] = ha.Migration{From: other.Migrations[sid].From}
		}
	}
}
