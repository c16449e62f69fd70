package drain

import (
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// isLocked reports whether a task may be working on a guest, which need not be running. A hibernated VM keeps its lock.
func (g Guest) isLocked() bool { return g.Lock != "" && g.Lock != "suspended" }

// mayConcern reports whether a task works on a guest, or may come to it, as a backup job for several guests does.
func (t NodeTask) mayConcern(sid ha.SID) bool { return t.VMID == "" || t.VMID == sid.Name() }

// isWorkingOn reports whether a running task has reached a guest.
func (h Host) isWorkingOn(sid ha.SID) bool {
	return slices.ContainsFunc(h.Tasks, func(t NodeTask) bool {
		return t.Running && (t.VMID == sid.Name() || t.VMID == "" && h.Guests[sid].isLocked())
	})
}

// activity is what keeps guests or a node busy.
type activity struct {
	// tasks end by themselves, so waiting for them counts as progress.
	tasks []Objection
	// locks are those that no running task explains.
	locks []Objection
	// upgrade is a running dpkg, which may be waiting for an answer. unconfigured is one that has not finished its work.
	upgrade, unconfigured []Objection
}

// holdsUp adds the activity to p, and reports whether there is any that the administrator has not accepted.
func (a activity) holdsUp(p *pending, options record.Options) bool {
	tasks := standing(a.tasks, options)
	all := slices.Concat(tasks, standing(slices.Concat(a.locks, a.upgrade, a.unconfigured), options))
	p.object(all...)
	p.busy = p.busy || len(tasks) > 0
	return len(all) > 0
}

// activityOf returns what keeps some guests of a node from being moved, started or shut down.
func (h Host) activityOf(node string, sids ...ha.SID) (a activity) {
	for _, task := range h.Tasks {
		if task.Running && slices.ContainsFunc(sids, task.mayConcern) {
			a.tasks = append(a.tasks, task.objection(node))
		}
	}
	var unexplained []whatif.Problem
	for _, sid := range sids {
		g := h.Guests[sid]
		switch text := fmt.Sprintf("is locked (%.40s)", g.Lock); {
		case !g.isLocked():
		case h.isWorkingOn(sid):
			a.tasks = append(a.tasks, Objection{Text: fmt.Sprintf("%s: %s", sid, text)})
		default:
			unexplained = append(unexplained, whatif.Problem{Kind: whatif.CannotMove, SID: sid, Text: text})
		}
	}
	a.locks = objectionsOf(unexplained)
	return a
}

// activity returns everything that a reboot of a node would interrupt.
func (h Host) activity(node string) activity {
	a := h.activityOf(node, slices.Sorted(maps.Keys(h.Guests))...)
	for _, task := range h.Tasks {
		if task.Running && !slices.Contains(a.tasks, task.objection(node)) {
			a.tasks = append(a.tasks, task.objection(node))
		}
	}
	switch name := nameOf(nodeUpgrade, node); {
	case h.Upgrading:
		a.upgrade = []Objection{{Name: name, Text: fmt.Sprintf("dpkg or apt is running on %s, and may be waiting for an answer", node)}}
	case len(h.Unconfigured) > 0:
		text := fmt.Sprintf("the upgrade of %s on %s is not complete: run 'dpkg --configure -a' there", snapshot.SomeOf(h.Unconfigured), node)
		a.unconfigured = []Objection{{Name: name, Text: text}}
	}
	return a
}

func (t NodeTask) objection(node string) Objection {
	text := t.What
	if t.VMID != "" && t.VMID != NoGuest {
		text += " of " + t.VMID
	}
	text += " is running on " + node
	if t.ID != "" {
		text += " (task " + t.ID + ")"
	}
	return Objection{Name: nameOf(nodeTasks, node), Text: text}
}

// isFree reports whether the state of a guest is known and nothing works on it. Otherwise it adds the reason to p.
func (d *driver) isFree(p *pending, v view, sid ha.SID) bool {
	now, isKnown := v.guest(sid)
	if !isKnown {
		if !d.hasJob(sid) && !isMoving(v.Snapshot, sid) {
			p.add("%s", v.whyUnknown(sid))
		}
		return false
	}
	return !v.host(now.Node).activityOf(now.Node, sid).holdsUp(p, d.run.Options)
}
