package storm

import (
	"bytes"
	"cmp"
	"time"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// Each node has its own copy of the files, and a join replaces all but one of them. A daemon is judged by
// the copy of its node. What the cluster as a whole has decided is the status that was written last, until a
// join replaces it.

// statusCopy is the manager status in the copy of one node.
type statusCopy struct {
	text   []byte
	status *ha.ManagerStatus
}

// ownStatus returns the manager status in the node's own copy of the files. It is empty if there is none.
func (n *node) ownStatus() *ha.ManagerStatus {
	text := n.emu.Disk().File(pmxcfsio.ManagerStatusFile)
	if n.copy.status != nil && bytes.Equal(text, n.copy.text) {
		return n.copy.status
	}
	n.copy = n.c.audit.latest
	if n.copy.status == nil || !bytes.Equal(text, n.copy.text) {
		status, err := ha.ParseManagerStatus(pmxcfsio.ManagerStatusFile, text)
		if err != nil {
			status = &ha.ManagerStatus{}
		}
		n.copy = statusCopy{bytes.Clone(text), status}
	}
	return n.copy.status
}

// holdsOwnLock reports whether the agent lock of a node is its own in its copy of the files.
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

// rollback is what the audit knows of files that lack the last status of a node's LRM.
type rollback struct {
	lastStatus []byte
	since      time.Duration // when the members were first found without it; 0: they have it
}

// lookForRollback notes when the cluster continues with files from before a node closed its watchdog. Its LRM
// cannot protect the guests before it has read those files, and the master must not count on that.
func (a *audit) lookForRollback(n *node) {
	member := a.c.quorate()
	if member == nil || n.mux.armed(nameLRM) || member.vitals.delayedLately() || n.vitals.delayedLately() {
		return
	}
	if bytes.Equal(member.emu.Disk().File(pmxcfsio.LRMStatusFile(n.name)), n.rollback.lastStatus) {
		return
	}
	n.rollback.since = cmp.Or(n.rollback.since, a.c.loop.Now())
	for _, m := range n.guests {
		m.unmanaged = true
	}
}

// masterMayNotKnow reports whether no master has had a whole round since such a rollback.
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
