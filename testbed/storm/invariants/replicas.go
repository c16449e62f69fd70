package invariants

import (
	"bytes"
	"cmp"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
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
func (a *Audit) ownStatus(n *cluster.Node) *ha.ManagerStatus {
	text := n.Emu.Disk().File(store.ManagerStatusFile)
	if a.of(n).copy.status != nil && bytes.Equal(text, a.of(n).copy.text) {
		return a.of(n).copy.status
	}
	a.of(n).copy = a.latest
	if a.of(n).copy.status == nil || !bytes.Equal(text, a.of(n).copy.text) {
		a.of(n).copy = statusCopy{bytes.Clone(text), cmp.Or(n.Cluster.Records.Parse(text), &ha.ManagerStatus{})}
	}
	return a.of(n).copy.status
}

// followJoin adopts the status that has won a join, once all members have it.
func (a *Audit) followJoin() {
	var members []*cluster.Node
	for _, n := range a.c.Nodes {
		if n.Emu.Member() {
			members = append(members, n)
		}
	}
	if len(members) < 2 || a.status == nil {
		return
	}
	first := members[0]
	for _, n := range members {
		if n.Emu.Muted() || a.of(n).delayedLately() || n.Emu.Disk().Version() != first.Emu.Disk().Version() {
			return
		}
	}
	won := a.ownStatus(first)
	if won.MasterNode == "" || bytes.Equal(a.of(first).copy.text, a.latest.text) || a.c.Renames > 0 {
		return
	}
	a.c.Logf("...", "the status of %s has won a join", won.MasterNode)
	a.adopt(a.of(first).copy)
	a.acks.forgetRolledBack(first)
}

// rollback tracks whether the cluster has lost the last status that a node's LRM wrote.
type rollback struct {
	lastStatus []byte
	since      time.Duration // when the members were first seen without lastStatus; 0 if they have it
}

// lookForRollback detects that the cluster continues with files from before a node closed its
// watchdog. The node's LRM cannot protect its guests until it has read those files, so the guests
// are marked as unmanaged. The master must not assume that they are protected.
func (a *Audit) lookForRollback(n *cluster.Node) {
	member := a.c.Quorate()
	if member == nil || n.Mux.Armed(cluster.NameLRM) || a.of(member).delayedLately() || a.of(n).delayedLately() {
		return
	}
	if bytes.Equal(member.Emu.Disk().File(store.LRMStatusFile(n.Name)), a.of(n).rollback.lastStatus) {
		return
	}
	a.of(n).rollback.since = cmp.Or(a.of(n).rollback.since, a.c.Loop.Now())
	for _, m := range n.Guests {
		m.Unmanaged = true
	}
}

// masterMayNotKnow reports whether the node's status was rolled back and no master has completed a
// round since.
func (a *Audit) masterMayNotKnow(n *cluster.Node) bool {
	const round = 10 * time.Second
	return a.of(n).rollback.since > 0 && a.wroteAt < a.of(n).rollback.since+round
}

// lookForReturnedErrors lets the administrator clear an error once more if a stale copy still has it.
func (a *Audit) lookForReturnedErrors() {
	member := a.c.Quorate()
	if member == nil || len(a.failures) == 0 {
		return
	}
	for sid, s := range a.ownStatus(member).ServiceStatus {
		if _, pending := a.c.MayFail[sid]; !pending && s.State == ha.Error && a.failures[s.UID] {
			a.c.MayFail[sid] = false
		}
	}
}
