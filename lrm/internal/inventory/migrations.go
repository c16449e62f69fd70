package inventory

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/internal/view"
)

// Migrations are the open migrations of a node.
type Migrations struct {
	env   Env
	round *view.Round
	open  map[ha.SID]ha.Migration // nil until those of the last process were read
	// seenAtRest has the services that this process has seen without an order to move. Of others it may have lost a record.
	seenAtRest map[ha.SID]bool
}

// NewMigrations returns records that are not read yet.
func NewMigrations(env Env, round *view.Round) *Migrations {
	return &Migrations{env: env, round: round}
}

// Of returns the record of a guest, which is zero if there is none.
func (m *Migrations) Of(sid ha.SID) ha.Migration { return m.open[sid] }

// All returns a copy of the records.
func (m *Migrations) All() map[ha.SID]ha.Migration { return maps.Clone(m.open) }

// Load reads the records of the last process, once.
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
	before, ordered := maps.Clone(m.open), map[ha.SID]bool{}
	for sid, s := range m.round.Manager.ServiceStatus {
		if s.State.Moves() && (s.Node == here || s.Target == here) || s.ArrivesAt(here) {
			record, has := m.open[sid]
			if !has && s.Node == here && m.seenAtRest[sid] && m.lockedBefore(sid) {
				continue
			}
			if has && s.Node == here && m.awaitsRepair(sid, record) {
				continue
			}
			record.From = s.Node
			m.open[sid], ordered[sid] = record, true
		} else if s.Node == here {
			m.seenAtRest[sid] = true
		}
	}
	if len(m.open) == 0 {
		return false
	}
	// The members come first: a source that has left has moved no configuration since.
	online, err := m.env.Online()
	if err != nil {
		return !maps.Equal(before, m.open)
	}
	if configured, _, err := m.env.Services(); err == nil {
		for _, sid := range slices.Sorted(maps.Keys(m.open)) {
			m.review(sid, configured[sid].Node, ordered[sid], online[m.open[sid].From])
		}
	}
	return !maps.Equal(before, m.open)
}

// lockedBefore reports whether a guest has the lock although this node has not begun to move it.
func (m *Migrations) lockedBefore(sid ha.SID) bool {
	lock, err := m.env.GuestLock(sid, m.round.Node)
	return err == nil && lock == ha.LockMigrate
}

// awaitsRepair reports whether the QEMU of a migration to this node still waits. The next move may be
// ordered at once, and must not take it for the guest.
func (m *Migrations) awaitsRepair(sid ha.SID, record ha.Migration) bool {
	alive, _ := m.env.GuestAlive(sid)
	state := ha.RunStateRunning
	if alive && record.From != m.round.Node {
		state = m.env.RunState(sid)
	}
	return ha.Presence{State: state}.Hollow() || state == ha.RunStatePaused && !record.Paused
}

// review updates or drops one record. owner has the configuration, and is "" if the service is gone.
func (m *Migrations) review(sid ha.SID, owner string, ordered, sourceOnline bool) {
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
	switch {
	case state == ha.RunStateRunning:
		record.Void, record.Paused = false, record.Paused && !alive && record.From == here
	case record.From == here:
		record.Paused = record.Paused || state == ha.RunStatePaused || state == ha.RunStateUnstarted
	default:
		// Only a source hands the configuration over with its lock. A master takes the lock out first.
		handedOver := owner == here && lock == ha.LockMigrate
		record.Void = record.Void || !sourceOnline && !handedOver || !ordered && owner != here
		if source, err := m.env.ReadLRMStatus(record.From); err == nil && source.Migrations[sid].From != "" {
			record.Paused = source.Migrations[sid].Paused
			// The source has given the migration up, and resumes its own copy once this one is void.
			abandoned := owner == record.From && lock != ha.LockMigrate && source.Guests[sid].State == ha.RunStateHanded
			record.Void = record.Void || abandoned
		}
	}
	m.open[sid] = record
	waits := !record.Paused && (record.Void || state == ha.RunStatePaused) // the source may unlock after a resume that was lost
	unclear := alive && (state == "" || ha.Presence{State: state}.Hollow() || waits)
	if !ordered && lock != ha.LockMigrate && !unclear {
		delete(m.open, sid)
	}
}

// Adopt looks for the record of another node, as this one may have been off while a guest was moved here.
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
