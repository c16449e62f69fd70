package storm

import (
	"bytes"
	"cmp"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// Each node has its own replica of the files, and in a join one replica replaces all others. The
// audit judges a daemon by the replica on its node. For the cluster as a whole, the authoritative
// status is the one written last, unless a join has replaced it.

// statusCopy is the manager status in the copy of one node.
type statusCopy struct {
	text   []byte
	status *ha.ManagerStatus
}

// ownStatus returns the manager status in the node's own copy of the files. It is empty if there is none.
func (n *node) ownStatus() *ha.ManagerStatus {
	text := n.emu.Disk().File(store.ManagerStatusFile)
	if n.copy.status != nil && bytes.Equal(text, n.copy.text) {
		return n.copy.status
	}
	n.copy = n.c.audit.latest
	if n.copy.status == nil || !bytes.Equal(text, n.copy.text) {
		n.copy = statusCopy{bytes.Clone(text), cmp.Or(n.c.records.parse(text), &ha.ManagerStatus{})}
	}
	return n.copy.status
}

// holdsOwnLock reports whether the node holds its agent lock according to its own replica.
func (n *node) holdsOwnLock() bool { return n.emu.Disk().Writer(n.lockOf(nameLRM)) == n.id }

// followJoin adopts the status that has won a join, once all members have it.
func (a *audit) followJoin() {
	var members []*node
	for _, n := range a.c.nodes {
		if n.emu.Member() {
			members = append(members, n)
		}
	}
	if len(members) < 2 || a.status == nil {
		return
	}
	first := members[0]
	for _, n := range members {
		if n.emu.Muted() || n.vitals.delayedLately() || n.emu.Disk().Version() != first.emu.Disk().Version() {
			return
		}
	}
	won := first.ownStatus()
	if won.MasterNode == "" || bytes.Equal(first.copy.text, a.latest.text) || a.c.renames > 0 {
		return
	}
	a.c.note("...", "the status of %s has won a join", won.MasterNode)
	a.adopt(first.copy)
}

// rollback tracks whether the cluster has lost the last status that a node's LRM wrote.
type rollback struct {
	lastStatus []byte
	since      time.Duration // when the members were first seen without lastStatus; 0 if they have it
}

// lookForRollback detects that the cluster continues with files from before a node closed its
// watchdog. The node's LRM cannot protect its guests until it has read those files, so the guests
// are marked as unmanaged. The master must not assume that they are protected.
func (a *audit) lookForRollback(n *node) {
	member := a.c.quorate()
	if member == nil || n.mux.armed(nameLRM) || member.vitals.delayedLately() || n.vitals.delayedLately() {
		return
	}
	if bytes.Equal(member.emu.Disk().File(store.LRMStatusFile(n.name)), n.rollback.lastStatus) {
		return
	}
	n.rollback.since = cmp.Or(n.rollback.since, a.c.loop.Now())
	for _, m := range n.guests {
		m.unmanaged = true
	}
}

// masterMayNotKnow reports whether the node's status was rolled back and no master has completed a
// round since.
func (a *audit) masterMayNotKnow(n *node) bool {
	const round = 10 * time.Second
	return n.rollback.since > 0 && a.wroteAt < n.rollback.since+round
}

// lookForReturnedErrors lets the administrator clear an error once more if a stale copy still has it.
func (a *audit) lookForReturnedErrors() {
	member := a.c.quorate()
	if member == nil || len(a.failures) == 0 {
		return
	}
	for sid, s := range member.ownStatus().ServiceStatus {
		if _, pending := a.c.mayFail[sid]; !pending && s.State == ha.Error && a.failures[s.UID] {
			a.c.mayFail[sid] = false
		}
	}
}
