package storm

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
)

// need is the per-node state for checking [Unarmed] and [PowerKept].
type need struct {
	disarmed time.Duration // since when the node has been a healthy member with HA disarmed; 0 if it is not
	safe     bool          // disarmed for longer than tellTime, and the node has not seen HA armed again
	guests   time.Duration // when it last had a running or wanted guest, or could not report having none
	// knownEmpty means that it has reported having no such guest, and has had none since. That stays true in the
	// seconds before the other nodes notice that it is cut off.
	knownEmpty bool
}

// tellTime is the longest time that an LRM needs to act on the files and publish the result.
const tellTime = 30 * time.Second

// lookForNeed is called every second.
func (a *audit) lookForNeed(n *node) {
	now, member := a.c.loop.Now(), n.emu.Member()
	ours := n.stacks[nameLRM] == Native && n.stacks[nameCRM] == Native
	sound := member && ours && a.of(n).trouble.end < now && a.of(n).noLRM < now && n.delay == 0
	disarmed := a.status != nil && a.status.Disarm != nil && a.status.Disarm.State == ha.Disarmed
	switch {
	case !disarmed || !ours || !n.power:
		a.of(n).need.disarmed, a.of(n).need.safe = 0, false
	case a.of(n).need.safe && !sound && n.hasArmed():
		a.of(n).need.disarmed, a.of(n).need.safe = 0, false
	case !sound || n.orders.running() != nil || n.mux.starved:
		a.of(n).need.disarmed = 0
	case a.of(n).need.disarmed == 0:
		a.of(n).need.disarmed = now
	case now-a.of(n).need.disarmed > tellTime:
		a.of(n).need.safe = true
	}
	switch {
	case len(n.guests)+len(n.husks) > 0 || a.status == nil || a.wantsGuests(n):
		a.of(n).need.guests, a.of(n).need.knownEmpty = now, false
	case sound:
		a.of(n).need.knownEmpty = now-a.of(n).need.guests > tellTime
	case member:
		a.of(n).need.guests = now
		if n.emu.Writable() { // it may publish a status without that report
			a.of(n).need.knownEmpty = false
		}
	}
	for sid, vouched := range a.vouchers.vouched {
		if vouched[n] && n.guests[sid] != nil && !n.mux.armed(nameLRM) {
			delete(vouched, n)
		}
	}
}

// wantsGuests reports whether a node has a service that is unprotected, may be running, or is to be
// started.
func (a *audit) wantsGuests(n *node) bool {
	for sid, s := range a.status.ServiceStatus {
		switch {
		case s.Node != n.name && s.Target != n.name:
		case s.State != ha.Stopped && s.State != ha.Fence, !a.status.Guarded(sid), a.c.history.corosync().TwoNode:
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
func (a *audit) noteDisarm(p *process, status *ha.ManagerStatus) {
	was := a.status != nil && a.status.Disarm != nil && a.status.Disarm.State == ha.Disarmed
	if was || status.Disarm == nil || status.Disarm.State != ha.Disarmed || p.node.stacks[nameCRM] == Perl {
		return
	}
	for _, n := range a.c.nodes {
		if !a.of(n).ailedLately() && n.emu.Member() && n.mux.armed(nameLRM) && n.stacks[nameLRM] == Native {
			a.violated(Unarmed, "%s writes that the stack is disarmed, and the watchdog of %s is open", p.node.name, n.name)
		}
	}
}

// needsPowerOff is called when the master starts an agent to switch a node off.
func (a *audit) needsPowerOff(by, target *node) {
	if status := a.c.records.status(by); status.Disarm == nil { // the master has not seen a disarm
		a.of(target).need.safe = false
	}
	if _, started := a.wanted(); slices.ContainsFunc(started, func(sid ha.SID) bool { return a.serviceOn(sid, target) != nil }) {
		return
	}
	if by.crm.state() == string(ha.CRMMaster) && a.of(target).need.knownEmpty {
		a.violated(PowerKept, "%s switches off %s", by.name, target.name)
	}
}

// vouchers tracks which nodes have acknowledged that they protect a service, and why other services
// are unprotected.
type vouchers struct {
	a         *audit
	vouched   map[ha.SID]map[*node]bool // see [NoWait]
	unguarded map[ha.SID]string         // why a service is not protected
	// disarmedBy is the master that has accepted a disarm command since the last status was
	// written. It may arm again in the same round, in which case no status shows the disarm.
	disarmedBy string
}

// noteAnswers is called when an LRM has written its status. A migration target acknowledges the
// command by listing its UID. The acknowledgement counts only if the source runs pve-ha-go, because
// a Perl LRM sends the VM without waiting for one.
func (v *vouchers) noteAnswers(n *node, lrm *ha.LRMStatus) {
	if v.a.status == nil || v.a.status.Disarm != nil || v.a.status.Proofs == nil {
		return
	}
	for sid, s := range v.a.status.ServiceStatus {
		if s.State == ha.Migrate && s.Target == n.name {
			v.vouch(sid, n, slices.Contains(lrm.Guards, s.UID) && v.a.c.byName[s.Node].stacks[nameLRM] == Native)
		} else if s.ArrivesAt(n.name) && !slices.Contains(lrm.Guards, s.UID) {
			v.vouch(sid, n, false) // it has withdrawn its answer while the source is being fenced
		}
	}
}

func (v *vouchers) vouch(sid ha.SID, n *node, does bool) {
	if v.vouched[sid] == nil {
		v.vouched[sid] = map[*node]bool{}
	}
	v.vouched[sid][n] = does
}

// noteGuards is called with a new manager status. It follows why each service is not protected.
func (v *vouchers) noteGuards(status *ha.ManagerStatus) {
	maps.DeleteFunc(v.vouched, func(sid ha.SID, _ map[*node]bool) bool { return status.ServiceStatus[sid] == nil })
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		n := v.a.c.byName[s.Node]
		maps.DeleteFunc(v.vouched[sid], func(other *node, _ bool) bool { return other.name != s.Node && other.name != s.Target })
		why, rightly := v.whyUnguarded(sid, s, status)
		switch {
		case n == nil:
		case status.Guarded(sid):
			v.vouch(sid, n, true)
			delete(v.unguarded, sid)
		case rightly:
			delete(v.vouched, sid)
			fallthrough
		default:
			if v.unguarded[sid] == "" {
				v.unguarded[sid] = why
			}
			if v.vouched[sid][n] && status.WaitsForProof(sid) {
				v.a.violated(NoWait, "%s waits for %s in state %s", sid, n.name, s.State)
			}
		}
	}
	v.disarmedBy = ""
}

// whyUnguarded returns why a service is unprotected. rightly is true if the cause voids earlier
// acknowledgements, either because the node may close its watchdog or because the master has no
// record of them.
func (v *vouchers) whyUnguarded(sid ha.SID, s *ha.ServiceStatus, status *ha.ManagerStatus) (why string, rightly bool) {
	n := v.a.c.byName[s.Node]
	switch {
	case status.Proofs == nil || v.a.status == nil || v.a.status.Proofs == nil || n == nil || n.stacks[nameLRM] == Perl:
		return "perl", true
	case status.Disarm != nil || v.a.status.Disarm != nil || v.disarmedBy == status.MasterNode:
		return "disarm", true
	case s.State == ha.Freeze:
		return "freeze", true
	case s.State == ha.Error:
		// A new master may have files from before the node vouched.
		was := v.a.status.ServiceStatus[sid]
		otherFiles := v.a.status.MasterNode != status.MasterNode && (was == nil || was.UID != s.UID)
		return "error", otherFiles || n.guests[sid] != nil || v.a.c.loop.Now()-n.ended[sid] < tellTime
	case v.a.status.ServiceStatus[sid] == nil:
		return "added", true
	case v.a.status.ServiceStatus[sid].Target == s.Node:
		return "migrated", false
	}
	return "found", v.a.status.MasterNode != status.MasterNode // a new master may have a different replica
}
