package storm

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// lookForFalseGuard checks the cause of a double run, whether or not the node is lost now: the
// master would take a guest that runs without a watchdog.
func (a *audit) lookForFalseGuard(n *node) {
	if n.mux.armed(nameLRM) || a.status == nil {
		return
	}
	views := []*ha.ManagerStatus{n.view()}
	if other := a.c.quorate(); other != nil && !other.vitals.delayedLately() && a.c.records.status(other).Timestamp == a.status.Timestamp {
		views = append(views, other.view()) // it is not older than that of the node
	}
	for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
		for _, status := range views {
			if status != nil && status.Disarm == nil && status.Guarded(sid) && status.ServiceStatus[sid].Node == n.name {
				a.broken(n, sid, Guarded, "%s is guarded in state %s, and runs on %s without a watchdog", sid, status.ServiceStatus[sid].State, n.name)
			}
		}
	}
}

// lookForExposure is called for a guest that the LRM need not protect now. Unless HA has frozen it
// for a restart, or is fencing its node, a person is responsible for that.
func (a *audit) lookForExposure(m *machine) {
	if a.status == nil {
		return
	}
	s := a.status.ServiceStatus[m.sid]
	m.exposed = m.exposed || s == nil || a.status.Disarm != nil || s.State == ha.Error || s.State == ha.Stopped
}

// isBare reports whether a node has an LRM of the Perl stack, and no watchdog of it.
func (n *node) isBare() bool { return n.stacks[nameLRM] == Perl && !n.mux.armed(nameLRM) }

// broken is violated for a guest that runs on a node which is taken for dead, or that runs twice. If a
// daemon of the Perl stack has decided that, the history ends without a violation. Nothing else does.
func (a *audit) broken(n *node, sid ha.SID, invariant, format string, args ...any) {
	switch m := n.guests[sid]; {
	case a.found != nil || a.limit != "":
		return
	case m.exposed && a.fencedByPerl[sid]:
		a.limit = "a master of the Perl stack fences a guest that a person has left without a watchdog"
	case m.bare && a.fencedByPerl[sid]:
		a.limit = "a master of the Perl stack fences a guest that a Perl LRM has sent to a Perl LRM without a watchdog"
	case m.outdated:
		a.limit = "an LRM of the Perl stack starts a guest by files that lack its last move"
	default:
		a.violated(invariant, format, args...)
		return
	}
	a.excused = number(invariant)
	a.c.note("...", "%s: %s", a.limit, fmt.Sprintf(format, args...))
}

// noteFences is called with a new manager status, while a.status is still the last one.
func (a *audit) noteFences(p *process, status *ha.ManagerStatus) {
	for sid, s := range status.ServiceStatus {
		switch {
		case s.State != ha.Fence && s.State != ha.Recovery:
			delete(a.fencedByPerl, sid)
		case p.node.stacks[nameCRM] == Perl && !a.was(sid, ha.Fence) && !a.was(sid, ha.Recovery):
			a.fencedByPerl[sid] = true
		}
	}
}

// takes is called when a master takes the lock of a node, or the configuration of a guest.
func (a *audit) takes(p *process, sid ha.SID) {
	if p.node.stacks[nameCRM] == Perl && !a.was(sid, ha.Fence) && !a.was(sid, ha.Recovery) {
		a.fencedByPerl[sid] = true // in one round, so that no status has said so
	}
}

// proves reports whether the master that takes the lock of a node takes it as proof for a service.
func (a *audit) proves(p *process, sid ha.SID, s *ha.ServiceStatus) bool {
	switch {
	case p.node.stacks[nameCRM] == Perl:
		return s.State != ha.Freeze && s.State != ha.Error
	case a.status.Proofs == nil: // it has just taken over
		return s.Running
	}
	return s.Guarded
}
