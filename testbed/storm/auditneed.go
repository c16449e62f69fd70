package storm

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
)

// The invariants against harm and waits without need.
const (
	Unarmed   = "I17 while the stack is disarmed, no member has an open watchdog or is reset"
	PowerKept = "I18 a device switches a node off only if a guest there may run, or is wanted to"
	NoWait    = "I19 no guest waits for a person if its node has vouched for it, and has kept its watchdog open since"
)

// need is what the audit knows of a node for these.
type need struct {
	disarmed time.Duration // since when it has been a sound member of a disarmed stack; 0: it is not
	safe     bool          // that has lasted for long enough, and it has not read of an end
	guests   time.Duration // when it last had a guest that may run or is wanted to, or could not say otherwise
}

// tellTime is how long an LRM takes to act on the files and to say so, with its slowest round.
const tellTime = 30 * time.Second

// lookForNeed is called every second.
func (a *audit) lookForNeed(n *node) {
	now, member := a.c.loop.Now(), n.emu.Member()
	ours := n.stacks[nameLRM] == Native && n.stacks[nameCRM] == Native
	sound := member && ours && n.vitals.trouble.end < now && n.vitals.noLRM < now && n.delay == 0
	disarmed := a.status != nil && a.status.Disarm != nil && a.status.Disarm.State == ha.Disarmed
	switch {
	case !disarmed || !ours || !n.power:
		n.vitals.need.disarmed, n.vitals.need.safe = 0, false
	case n.vitals.need.safe && !sound && n.hasArmed():
		n.vitals.need.disarmed, n.vitals.need.safe = 0, false
	case !sound || slices.ContainsFunc(n.orders.all, func(x *order) bool { return x.worker != nil }) || n.mux.starved:
		n.vitals.need.disarmed = 0
	case n.vitals.need.disarmed == 0:
		n.vitals.need.disarmed = now
	case now-n.vitals.need.disarmed > tellTime:
		n.vitals.need.safe = true
	}
	if len(n.guests)+len(n.husks) > 0 || member && !sound || a.status == nil || a.wantsGuests(n) {
		n.vitals.need.guests = now
	}
	for sid, vouched := range a.vouchers.vouched {
		if vouched[n] && n.guests[sid] != nil && !n.mux.armed(nameLRM) {
			delete(vouched, n)
		}
	}
}

// hasArmed reports whether the files of a node say that the disarm has ended. It may have that write alone.
func (n *node) hasArmed() bool {
	status := n.view()
	return status != nil && status.Disarm == nil
}

// wantsGuests reports whether a node has a service that is not both protected and at rest for good.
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
		if !n.vitals.ailedLately() && n.emu.Member() && n.mux.armed(nameLRM) && n.stacks[nameLRM] == Native {
			a.violated(Unarmed, "%s writes that the stack is disarmed, and the watchdog of %s is open", p.node.name, n.name)
		}
	}
}

// needsPowerOff is called when the master starts an agent to switch a node off.
func (a *audit) needsPowerOff(by, target *node) {
	if status := a.c.records.status(by); status.Disarm == nil { // no word of a disarm has reached it
		target.vitals.need.safe = false
	}
	if _, started := a.wanted(); slices.ContainsFunc(started, func(sid ha.SID) bool { return a.serviceOn(sid, target) != nil }) {
		return
	}
	if by.crm.state() == string(ha.CRMMaster) && target.vitals.loss.since-target.vitals.need.guests > tellTime {
		a.violated(PowerKept, "%s switches off %s", by.name, target.name)
	}
}

// vouchers follows which nodes have vouched for a service, and why a service is not protected.
type vouchers struct {
	a         *audit
	vouched   map[ha.SID]map[*node]bool // see [NoWait]
	unguarded map[ha.SID]string         // why a service is not protected
	// disarmedBy is a master that has taken a disarm since the last status. It may arm again in that round.
	disarmedBy string
}

// noteAnswers is called when an LRM has written its status. A target vouches by naming the order. That counts
// only with a source of ours, because a Perl LRM sends the VM without waiting for it.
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

// whyUnguarded returns the cause for a service that is not protected, and whether that lets its node close the
// watchdog over it, or is a master that keeps no record of answers.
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
	return "found", v.a.status.MasterNode != status.MasterNode // it may have other files
}
