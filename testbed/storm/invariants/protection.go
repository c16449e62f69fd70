package invariants

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// lookForFalseProtection checks that no guest is marked as protected while it runs without a watchdog.
// If its node were lost, the master would recover the guest and it would run twice, so this is a
// violation even while the node is healthy.
func (a *Audit) lookForFalseProtection(n *cluster.Node) {
	if n.Mux.Armed(cluster.NameLRM) || a.status == nil || a.masterMayNotKnow(n) {
		return
	}
	views := []*ha.ManagerStatus{n.StatusView()}
	other := a.c.Quorate()
	if other != nil && a.c.Scenario.CorosyncSettings().TwoNode && !slices.Contains(other.Emu.Online(), n.Name) {
		other = nil // each side has quorum and a status of its own, and the flag proves nothing there
	}
	if other != nil && !a.of(other).delayedLately() && a.c.Records.Status(other).Timestamp == a.status.Timestamp {
		views = append(views, other.StatusView()) // it is not older than that of the node
	}
	for _, sid := range slices.Sorted(maps.Keys(n.Guests)) {
		for _, status := range views {
			if status != nil && status.Disarm == nil && status.IsProtected(sid) && status.ServiceStatus[sid].Node == n.Name {
				const text = "%s is protected in state %s, and runs on %s without a watchdog"
				a.blame(blameForFalseProtection(n.Guests[sid]), Protected, text, sid, status.ServiceStatus[sid].State, n.Name)
			}
		}
	}
}

// lookForExposure is called for a guest that the LRM need not protect now. It marks the guest as
// unmanaged if the administrator is responsible for the lack of protection. A freeze for a restart
// and a fencing remain the responsibility of HA.
func (a *Audit) lookForExposure(m *cluster.Instance) {
	if a.status == nil {
		return
	}
	s := a.status.ServiceStatus[m.SID]
	m.Unmanaged = m.Unmanaged || s == nil || a.status.Disarm != nil || s.State == ha.Error || s.State == ha.Stopped
}

// countsLockAsFencing reports whether a master that acquires a node's lock treats that as a fencing confirmation
// for the service.
func (a *Audit) countsLockAsFencing(p *cluster.Process, sid ha.SID, s *ha.ServiceStatus) bool {
	switch {
	case p.Host.Stacks[cluster.NameCRM] == scenario.Perl:
		return s.State != ha.Freeze && s.State != ha.Error
	case !a.status.TracksProtection(): // it has just taken over
		return s.Running
	}
	return s.Guarded
}
