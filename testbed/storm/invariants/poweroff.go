package invariants

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// need is the per-node state for checking [Unarmed] and [PowerKept].
type need struct {
	disarmed time.Duration // since when the node has been a healthy member with HA disarmed; 0 if it is not
	safe     bool          // disarmed for longer than publishTime, and the node has not seen HA armed again
	guests   time.Duration // when it last had a running or wanted guest, or could not report having none
	// knownEmpty means that it has reported having no such guest, and has had none since. That stays true in the
	// seconds before the other nodes notice that it is cut off.
	knownEmpty bool
}

// publishTime is the longest time that an LRM needs to act on the files and publish the result.
const publishTime = 30 * time.Second

// lookForNeed is called every second.
func (a *Audit) lookForNeed(n *cluster.Node) {
	now, member := a.c.Loop.Now(), n.Emu.Member()
	native := n.Stacks[cluster.NameLRM] == scenario.Native && n.Stacks[cluster.NameCRM] == scenario.Native
	sound := member && native && a.of(n).trouble.end < now && a.of(n).noLRM < now && n.Delay == 0
	disarmed := a.status != nil && a.status.Disarm != nil && a.status.Disarm.State == ha.Disarmed
	switch {
	case !disarmed || !native || !n.Power:
		a.of(n).need.disarmed, a.of(n).need.safe = 0, false
	case a.of(n).need.safe && !sound && n.HasArmed():
		a.of(n).need.disarmed, a.of(n).need.safe = 0, false
	case !sound || n.Workers.Running() != nil || n.Mux.Resetting:
		a.of(n).need.disarmed = 0
	case a.of(n).need.disarmed == 0:
		a.of(n).need.disarmed = now
	case now-a.of(n).need.disarmed > publishTime:
		a.of(n).need.safe = true
	}
	switch {
	case len(n.Guests)+len(n.IdleQEMUs) > 0 || a.status == nil || a.wantsGuests(n):
		a.of(n).need.guests, a.of(n).need.knownEmpty = now, false
	case sound:
		a.of(n).need.knownEmpty = now-a.of(n).need.guests > publishTime
	case member:
		a.of(n).need.guests = now
		if n.Emu.Writable() { // it may publish a status without that report
			a.of(n).need.knownEmpty = false
		}
	}
	for sid, acknowledged := range a.acks.acknowledged {
		if acknowledged[n] && n.Guests[sid] != nil && !n.Mux.Armed(cluster.NameLRM) {
			delete(acknowledged, n)
		}
	}
}

// wantsGuests reports whether a node has a service that is unprotected, may be running, or is to be
// started.
func (a *Audit) wantsGuests(n *cluster.Node) bool {
	for sid, s := range a.status.ServiceStatus {
		switch {
		case s.Node != n.Name && s.Target != n.Name:
		case s.State != ha.Stopped && s.State != ha.Fence, !a.status.IsProtected(sid), a.c.Scenario.CorosyncSettings().TwoNode:
			return true
		case s.State == ha.Fence:
			if _, started := a.wanted(); slices.Contains(started, sid) {
				return true
			}
		}
	}
	return false
}

// noteDisarm is called with a new manager status, while a.status is still the last one.
func (a *Audit) noteDisarm(p *cluster.Process, status *ha.ManagerStatus) {
	was := a.status != nil && a.status.Disarm != nil && a.status.Disarm.State == ha.Disarmed
	if was || status.Disarm == nil || status.Disarm.State != ha.Disarmed || p.Host.Stacks[cluster.NameCRM] == scenario.Perl {
		return
	}
	for _, n := range a.c.Nodes {
		if !a.of(n).hadRecentFault() && n.Emu.Member() && n.Mux.Armed(cluster.NameLRM) && n.Stacks[cluster.NameLRM] == scenario.Native {
			a.violated(Unarmed, "%s writes that the stack is disarmed, and the watchdog of %s is open", p.Host.Name, n.Name)
		}
	}
}

// needsPowerOff is called when the master starts an agent to switch a node off.
func (a *Audit) needsPowerOff(by, target *cluster.Node) {
	if status := a.c.Records.Status(by); status.Disarm == nil { // the master has not seen a disarm
		a.of(target).need.safe = false
	}
	if _, started := a.wanted(); slices.ContainsFunc(started, func(sid ha.SID) bool { return a.serviceOn(sid, target) != nil }) {
		return
	}
	if by.CRM.State() == string(ha.CRMMaster) && a.of(target).need.knownEmpty {
		a.violated(PowerKept, "%s switches off %s", by.Name, target.Name)
	}
}

// acknowledgements tracks which nodes have acknowledged that they protect a service, and why other services
// are unprotected.
type acknowledgements struct {
	a            *Audit
	acknowledged map[ha.SID]map[*cluster.Node]bool // see [NoWait]
	unprotected  map[ha.SID]string                 // why a service is not protected
	// disarmedBy is the master that has accepted a disarm command since the last status was
	// written. It may arm again in the same round, in which case no status shows the disarm.
	disarmedBy string
}

// noteAnswers is called when an LRM has written its status. A migration target acknowledges the
// command by listing its UID. The acknowledgement counts only if the source runs pve-ha-go, because
// a Perl LRM sends the VM without waiting for one.
func (v *acknowledgements) noteAnswers(n *cluster.Node, lrm *ha.LRMStatus) {
	if v.a.status == nil || v.a.status.Disarm != nil || !v.a.status.TracksProtection() {
		return
	}
	for sid, s := range v.a.status.ServiceStatus {
		if s.State == ha.Migrate && s.Target == n.Name {
			v.acknowledge(sid, n, slices.Contains(lrm.Guards, s.UID) && v.a.c.ByName[s.Node].Stacks[cluster.NameLRM] == scenario.Native)
		} else if s.ArrivesAt(n.Name) && !slices.Contains(lrm.Guards, s.UID) {
			v.acknowledge(sid, n, false) // it has withdrawn its answer while the source is being fenced
		}
	}
}

func (v *acknowledgements) acknowledge(sid ha.SID, n *cluster.Node, does bool) {
	if v.acknowledged[sid] == nil {
		v.acknowledged[sid] = map[*cluster.Node]bool{}
	}
	v.acknowledged[sid][n] = does
}

// forgetRolledBack is called when another manager status has won a join. It forgets the acknowledgements that neither
// this status nor that of the LRM records in the files of a member, because no master can know of them.
func (v *acknowledgements) forgetRolledBack(member *cluster.Node) {
	for sid, nodes := range v.acknowledged {
		s := v.a.status.ServiceStatus[sid]
		maps.DeleteFunc(nodes, func(n *cluster.Node, _ bool) bool {
			if s == nil {
				return true
			}
			lrm, err := ha.ParseLRMStatus("lrm_status", member.Emu.Disk().File(store.LRMStatusFile(n.Name)))
			inLRMStatus := err == nil && lrm.HasAcknowledged(s.UID)
			inManagerStatus := s.Node == n.Name && v.a.status.IsProtected(sid)
			return !inLRMStatus && !inManagerStatus
		})
	}
}

// noteProtection is called with a new manager status. It follows why each service is not protected.
func (v *acknowledgements) noteProtection(status *ha.ManagerStatus) {
	maps.DeleteFunc(v.acknowledged, func(sid ha.SID, _ map[*cluster.Node]bool) bool { return status.ServiceStatus[sid] == nil })
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		n := v.a.c.ByName[s.Node]
		maps.DeleteFunc(v.acknowledged[sid], func(other *cluster.Node, _ bool) bool { return other.Name != s.Node && other.Name != s.Target })
		why, rightly := v.whyUnprotected(sid, s, status)
		switch {
		case n == nil:
		case status.IsProtected(sid):
			v.acknowledge(sid, n, true)
			delete(v.unprotected, sid)
		case rightly:
			delete(v.acknowledged, sid)
			fallthrough
		default:
			if v.unprotected[sid] == "" {
				v.unprotected[sid] = why
			}
			if v.acknowledged[sid][n] && status.AwaitsConfirmation(sid) {
				v.a.violated(NoWait, "%s waits for %s in state %s", sid, n.Name, s.State)
			}
		}
	}
	v.disarmedBy = ""
}

// whyUnprotected returns why a service is unprotected. rightly is true if the cause voids earlier
// acknowledgements, either because the node may close its watchdog or because the master has no
// record of them.
func (v *acknowledgements) whyUnprotected(sid ha.SID, s *ha.ServiceStatus, status *ha.ManagerStatus) (why string, rightly bool) {
	n := v.a.c.ByName[s.Node]
	switch {
	case !status.TracksProtection() || v.a.status == nil || !v.a.status.TracksProtection() || n == nil || n.Stacks[cluster.NameLRM] == scenario.Perl:
		return "perl", true
	case status.Disarm != nil || v.a.status.Disarm != nil || v.disarmedBy == status.MasterNode:
		return "disarm", true
	case s.State == ha.Freeze:
		return "freeze", true
	case s.State == ha.Error:
		// A new master may have files from before the node acknowledged the service.
		was := v.a.status.ServiceStatus[sid]
		otherFiles := v.a.status.MasterNode != status.MasterNode && (was == nil || was.UID != s.UID)
		return "error", otherFiles || n.Guests[sid] != nil || v.a.c.Loop.Now()-n.Ended[sid] < publishTime
	case v.a.status.ServiceStatus[sid] == nil:
		return "added", true
	case v.a.status.ServiceStatus[sid].Target == s.Node:
		return "migrated", false
	}
	return "found", v.a.status.MasterNode != status.MasterNode // a new master may have a different replica
}
