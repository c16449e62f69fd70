package drain

import (
	"fmt"
	"maps"
	"slices"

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

// isHeldByOtherTask reports whether something other than a migration has locked a guest or works on it.
func (h Host) isHeldByOtherTask(sid ha.SID) bool {
	if g := h.Guests[sid]; g.isLocked() {
		return g.Lock != ha.LockMigrate
	}
	return slices.ContainsFunc(h.Tasks, func(t NodeTask) bool { return t.Running && t.Kind == OtherTask && t.mayConcern(sid) })
}

// activityOf returns what keeps some guests of a node from being moved, started or shut down: tasks, which end by themselves,
// and locks that no task explains.
func (h Host) activityOf(node string, sids ...ha.SID) (all []Objection) {
	for _, task := range h.Tasks {
		if task.Running && slices.ContainsFunc(sids, task.mayConcern) {
			all = append(all, task.objection(node))
		}
	}
	var unexplained []whatif.Problem
	for _, sid := range sids {
		g := h.Guests[sid]
		switch text := fmt.Sprintf("is locked (%.40s)", g.Lock); {
		case !g.isLocked():
		case h.isWorkingOn(sid):
			all = append(all, objectf(foreign, "%s: %s", sid, text))
		default:
			unexplained = append(unexplained, whatif.Problem{Kind: whatif.CannotMove, SID: sid, Text: text})
		}
	}
	return append(all, objectionsOf(unexplained)...)
}

// activity returns everything that a reboot of a node would interrupt.
func (h Host) activity(node string) []Objection {
	all := h.activityOf(node, slices.Sorted(maps.Keys(h.Guests))...)
	for _, task := range h.Tasks {
		if task.Running && !slices.Contains(all, task.objection(node)) {
			all = append(all, task.objection(node))
		}
	}
	return append(all, h.upgradeActivity(node)...)
}

// upgradeActivity returns a dpkg that is running, or has not finished its work.
func (h Host) upgradeActivity(node string) []Objection {
	switch name := nameOf(nodeUpgrade, node); {
	case h.Upgrading:
		return []Objection{objectf(waiting, "dpkg or apt is running on %s, and may be waiting for an answer", node).named(name)}
	case len(h.Unconfigured) > 0:
		text := "the upgrade of %s on %s is not complete: run 'dpkg --configure -a' there"
		return []Objection{objectf(waiting, text, snapshot.SomeOf(h.Unconfigured), node).named(name)}
	}
	return nil
}

// whyAway returns why a node cannot have its turn, or nil.
func (h Host) whyAway(node string) error {
	if h.Boot.Stopping {
		return fmt.Errorf("%s is shutting down", node)
	}
	return h.Err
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
	return Objection{Name: nameOf(nodeTasks, node), Text: text, weight: foreign}
}
