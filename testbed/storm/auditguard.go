package storm

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// lookForFalseGuard checks that no guest is marked as protected while it runs without a watchdog.
// If its node were lost, the master would recover the guest and it would run twice, so this is a
// violation even while the node is healthy.
func (a *audit) lookForFalseGuard(n *node) {
	if n.mux.armed(nameLRM) || a.status == nil || a.masterMayNotKnow(n) {
		return
	}
	views := []*ha.ManagerStatus{n.view()}
	other := a.c.quorate()
	if other != nil && a.c.history.corosync().TwoNode && !slices.Contains(other.emu.Online(), n.name) {
		other = nil // each side has quorum and a status of its own, and the flag proves nothing there
	}
	if other != nil && !a.of(other).delayedLately() && a.c.records.status(other).Timestamp == a.status.Timestamp {
		views = append(views, other.view()) // it is not older than that of the node
	}
	for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
		for _, status := range views {
			if status != nil && status.Disarm == nil && status.Guarded(sid) && status.ServiceStatus[sid].Node == n.name {
				a.violated(Guarded, "%s is guarded in state %s, and runs on %s without a watchdog", sid, status.ServiceStatus[sid].State, n.name)
			}
		}
	}
}

// lookForExposure is called for a guest that the LRM need not protect now. It marks the guest as
// unmanaged if the administrator is responsible for the lack of protection. A freeze for a restart
// and a fencing remain the responsibility of HA.
func (a *audit) lookForExposure(m *machine) {
	if a.status == nil {
		return
	}
	s := a.status.ServiceStatus[m.sid]
	m.unmanaged = m.unmanaged || s == nil || a.status.Disarm != nil || s.State == ha.Error || s.State == ha.Stopped
}

// proves reports whether a master that acquires a node's lock treats that as a fencing confirmation
// for the service.
func (a *audit) proves(p *process, sid ha.SID, s *ha.ServiceStatus) bool {
	switch {
	case p.node.stacks[nameCRM] == Perl:
		return s.State != ha.Freeze && s.State != ha.Error
	case a.status.Proofs == nil: // it has just taken over
		return s.Running
	}
	return s.Guarded
}
