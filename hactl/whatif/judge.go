package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/feasible"
	"pveha/crm/rationale"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// judgement compares a world with the snapshot from which it began.
type judgement struct {
	*world
	*Report
	reasons    *rationale.Explainer // made when it is first needed
	canRecover bool
	stranded   bool // a service would be left on a node that is gone
}

const noMaster = "there is no active master: nothing happens until one takes over"

// judge adds to a report what has changed in the world, and what has gone wrong.
func (w *world) judge(r *Report) {
	j := &judgement{world: w, Report: r, canRecover: r.canRecover()}
	for _, sid := range slices.Sorted(maps.Keys(w.Model.services)) {
		j.service(sid)
	}
	switch {
	case !j.canRecover:
	case w.Model.status.Disarm != nil && j.stranded:
		r.note(Disarmed, "", "", platform.Text("HA is disarmed: no {guest} is moved or recovered until 'ha-manager crm-command arm-ha'"))
	case !w.hasMaster() && w.wantsAnyGuest():
		r.note(NoMaster, "", "", noMaster)
	}
	for _, node := range slices.Sorted(maps.Keys(w.unread)) {
		r.note(Unsure, "", node, fmt.Sprintf("%s takes no services while its status is damaged: %v", node, w.unread[node]))
	}
	if r.Event != Edit {
		j.outside()
		j.existingFaults()
	}
	if r.Event == Failure || r.Event == Reboot {
		w.noteStorages(r)
	}
	w.weigh(r)
	j.nameAbsentNodes()
}

func (s *Model) wantsAnyGuest() bool {
	for _, cfg := range s.services {
		if cfg.State == ha.RequestStarted {
			return true
		}
	}
	return false
}

func (s *Model) wanted(sid ha.SID) bool { return s.services[sid].State == ha.RequestStarted }

func (j *judgement) leaves(node string) bool { return slices.Contains(j.Failed, node) }

// service adds the change and the problems of one configured service to the report.
func (j *judgement) service(sid ha.SID) {
	cfg := j.Model.services[sid]
	if cfg.State == ha.RequestIgnored {
		return
	}
	before := cmp.Or(j.Model.status.ServiceStatus[sid], &ha.ServiceStatus{Node: cfg.Node})
	after := cmp.Or(j.status.ServiceStatus[sid], before)
	c := Change{SID: sid, From: before.Node, To: after.Node, State: after.State}
	if j.nowhere(after) {
		c.To = ""
	}
	stays := j.Event != Failure && j.leaves(c.To)
	c.Lost = j.wanted(sid) && (c.To == "" || after.State == ha.Error || j.world.blocked[sid])
	if (c.To == "" || stays && j.wanted(sid)) && j.canRecover {
		c.Blocked = j.blocked(sid, after)
	}
	if down := j.downAlready(sid, before); down != "" && j.wanted(sid) {
		j.note(Down, sid, before.Node, down)
	} else if j.wanted(sid) {
		j.problems(c, after, stays)
	}
	wasDown := before.State == ha.Error || j.Model.status.UnstartedOf(sid).Since != 0
	if c.From != c.To || c.Lost && (!wasDown || j.leaves(c.From)) {
		j.Services = append(j.Services, c)
	}
}

// existingFaults notes the faults that exist regardless of the event. Those of replication jobs are reported where the
// event depends on them.
func (j *judgement) existingFaults() {
	for _, f := range j.faults() {
		switch text := "on " + f.Node + " " + f.Text; {
		case f.Kind.Critical():
			j.note(Down, f.SID, f.Node, text)
		case f.Kind.OfStandby():
			j.note(Degraded, f.SID, f.Node, "would not work on "+f.Node+", where "+f.Text)
		case f.Kind != feasible.Replication:
			j.note(Degraded, f.SID, f.Node, text)
		}
	}
}

// downAlready returns why a service does not run in the snapshot, or "".
func (j *judgement) downAlready(sid ha.SID, s *ha.ServiceStatus) string {
	switch {
	case s.State == ha.Error:
		return "in state error, from which nothing is recovered"
	case s.State == ha.Fence, s.State == ha.Recovery, !j.members[s.Node].Online:
		return "down already, since " + s.Node + " has failed"
	case s.State == ha.Started && j.Model.status.UnstartedOf(sid).Since != 0:
		return "down already, since " + s.Node + " cannot start it"
	}
	return ""
}

// problems reports the problems of a service that should run and is not already down.
func (j *judgement) problems(c Change, after *ha.ServiceStatus, stays bool) {
	o, hindered := j.obstacles[c.SID]
	why := strings.Join(o.answer.Why(), ", and ")
	j.stranded = j.stranded || c.To == "" || stays
	switch {
	case (c.To == "" || stays) && (!j.canRecover || j.Model.status.Disarm != nil): // reported once for the whole cluster
	case c.To == "" && !j.hasMaster() && j.Model.status.ServiceStatus[c.SID] == nil: // also reported once for the whole cluster
	case c.To == "" && after.State == ha.Recovery:
		text := "cannot be recovered: no other node is allowed" + byReason(c.Blocked)
		j.Problems = append(j.Problems, Problem{Kind: NoNode, SID: c.SID, Text: text, Bound: j.isBound(c)})
	case c.To == "":
		j.Problems = append(j.Problems, Problem{
			Kind: NeedsConfirmation, SID: c.SID, Node: after.Node, Text: strings.Join(c.Blocked, "; "), Remedy: j.generalBlocker(c.SID, after),
		})
	case hindered && c.Lost:
		j.note(CannotStart, c.SID, o.node, fmt.Sprintf("cannot start on %s: %s", o.node, why))
	case hindered && c.From == c.To:
		j.note(CannotMove, c.SID, o.node, fmt.Sprintf("cannot move to %s: %s", o.node, why))
	case stays && after.Target != "":
		j.note(CannotMove, c.SID, c.From, fmt.Sprintf("cannot move: the LRM of %s does not write its status", c.From))
	case stays:
		j.note(NoNode, c.SID, "", "cannot move: no other node is allowed"+byReason(c.Blocked))
	case c.From != c.To:
		if hindered {
			j.note(Detour, c.SID, o.node, fmt.Sprintf("starts on %s only after it has failed on %s: %s", c.To, o.node, why))
		}
		j.reservations(c)
	}
}

// isBound reports whether a rule allows a service only on its node, and that is the only one on which it could start.
func (j *judgement) isBound(c Change) bool {
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(j.members)), func(node string) bool { return node == c.From })
	allowed, _ := j.compiled.NodeAffinity(c.SID, others)
	mayStart := func(node string) bool {
		return j.needs.Ask(feasible.Question{SID: c.SID, From: c.From, To: node}).Verdict != feasible.No
	}
	return j.needs != nil && len(allowed) == 0 && mayStart(c.From) && !slices.ContainsFunc(others, mayStart)
}

// reservations reports the risks and uncertainties of starting a guest on its new node.
func (j *judgement) reservations(c Change) {
	answer := j.ask(c.SID, c.To, feasible.Migration)
	for _, reason := range answer.Reasons {
		if reason.Doubt == feasible.MayCrash {
			j.Problems = append(j.Problems, likelyCrash(c.SID, c.To, reason))
			continue
		}
		if reason.NoWorse { // see existingFaults
			continue
		}
		switch reason.Verdict {
		case feasible.Unknown:
			if reason.Risk {
				j.note(AtRisk, c.SID, c.To, fmt.Sprintf("may not survive on %s: %s", c.To, reason.Text))
			} else {
				text := fmt.Sprintf("might not start on %s: %s", c.To, reason.Text)
				j.Problems = append(j.Problems, Problem{Kind: Unsure, SID: c.SID, Node: c.To, Text: text, Unreported: reason.Unreported})
			}
		case feasible.Yes:
			text := fmt.Sprintf("on %s %s", c.To, reason.Text)
			j.Problems = append(j.Problems, Problem{Kind: Replica, SID: c.SID, Node: c.To, Text: text, ReplicaTime: answer.ReplicaTime})
		case feasible.No: // the guest got there by other means than a migration
		}
	}
}

// nowhere reports whether a service has no node any more. A service that is stopped or
// in state error keeps its node, even if that has failed.
func (w *world) nowhere(s *ha.ServiceStatus) bool {
	return s.State == ha.Recovery || !w.isUp(s.Node) && s.State != ha.Stopped && s.State != ha.Error
}

// generalBlocker returns why a service cannot leave its node for any other, if there is such a reason.
func (j *judgement) generalBlocker(sid ha.SID, s *ha.ServiceStatus) remedy.Remedy {
	switch {
	case j.Model.status.Disarm != nil:
		return remedy.New("HA is disarmed")
	case j.status.ServiceStatus[sid] == nil || s.Raw != nil:
		return remedy.New("the master does not manage it")
	case s.State == ha.Freeze && !j.status.AwaitsConfirmation(sid):
		return remedy.New("frozen: it waits for the LRM of %s, or for %s", remedy.Text(s.Node), remedy.ConfirmOff(s.Node))
	case s.State != ha.Recovery && !j.isUp(s.Node):
		why := cmp.Or(j.fenceConfig.SplitBrainRisk(j.remaining()), "it may run without an active watchdog, so its node may not have been reset")
		return remedy.New("waits for %s: %s", remedy.ConfirmOff(s.Node), remedy.Text(why))
	}
	return remedy.Remedy{}
}

// blocked returns why a service cannot leave its node: either one general reason, or the reasons
// that exclude each remaining node.
func (j *judgement) blocked(sid ha.SID, s *ha.ServiceStatus) (blocked []string) {
	if general := j.generalBlocker(sid, s); !general.IsZero() {
		return []string{general.String()}
	}
	if j.reasons == nil {
		j.reasons = j.explainer()
	}
	for _, node := range j.nodes() {
		if j.leaves(node) {
			continue
		}
		for _, text := range j.reasons.Says(sid, node) {
			blocked = append(blocked, node+": "+text)
		}
	}
	return blocked
}

// outside notes the guests that run on a node which goes away, and that HA does not manage.
func (j *judgement) outside() {
	text := "not an HA resource: it goes down with "
	if j.Event == Maintenance {
		text = "not an HA resource: it stays on "
	}
	for _, node := range j.Failed {
		for _, sid := range j.OutsideHA(node).Running {
			j.note(Outside, sid, node, text+node)
		}
	}
}

// Unmanaged has the guests of a node that HA does not manage and that may be running, sorted.
type Unmanaged struct {
	Running    []ha.SID
	Unreported []ha.SID // pvestatd has not recently reported that they are stopped, or they are locked
}

// OutsideHA returns the guests that stay on a node whatever HA does.
func (s *Model) OutsideHA(node string) (u Unmanaged) {
	for sid, guest := range s.load.Guests {
		switch {
		case guest.Node != node, s.manages(sid):
		case guest.Running:
			u.Running = append(u.Running, sid)
		case s.needs != nil && s.needs.WhyMayRun(sid, node, 0) != "":
			u.Unreported = append(u.Unreported, sid)
		}
	}
	slices.Sort(u.Running)
	slices.Sort(u.Unreported)
	return u
}
