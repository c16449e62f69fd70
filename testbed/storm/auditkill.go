package storm

import (
	"slices"
	"time"

	"pveha/internal/ha"
)

// newsTime is how long a node may take to learn that a guest's instance on another node has
// stopped. The other node may have lost power, which corosync must first detect.
const newsTime = 30 * time.Second

// Kills checks [JustifiedKill] just before a kill. It judges by the processes that really exist,
// not by what a daemon has reported about them.
func (a *audit) Kills(n *node, sid ha.SID) {
	if why := a.objection(n, sid); why != "" {
		a.violated(JustifiedKill, "%s is killed on %s, %s", sid, n.name, why)
	}
}

func (a *audit) objection(n *node, sid ha.SID) string {
	switch h := n.husks[sid]; {
	case n.units.shutdown != "":
		return "" // every process of the node is about to end
	case n.guests[sid] != nil && !a.ranElsewhere(n, sid):
		return "and runs nowhere else"
	case h == nil || h.migration == nil:
		return ""
	case h == h.migration.receiver && h.migration.canSucceed():
		return "and its migration is in progress"
	case a.canResume(h.migration):
		return "and its source could be resumed"
	}
	return ""
}

// ranElsewhere reports whether another node runs a second copy, or did so until a moment ago.
func (a *audit) ranElsewhere(n *node, sid ha.SID) bool {
	return slices.ContainsFunc(a.c.nodes, func(other *node) bool {
		ended := other.ended[sid]
		return other != n && (other.guests[sid] != nil || ended > n.guests[sid].since && a.c.loop.Now()-ended < newsTime)
	})
}

// canResume reports whether a migration has broken off with both QEMUs intact, the guest is wanted, and
// two pve-ha-go LRMs are able to find that out.
func (a *audit) canResume(m *migration) bool {
	source, c := m.node.husks[m.sid], m.node.c
	if source == nil || source.migration != m || source.stale || source.refused || m.to.husks[m.sid] != m.receiver || c.othersHadPart[m.sid] {
		return false
	}
	s := a.ownStatus(m.node).ServiceStatus[m.sid]
	wanted := s != nil && s.Node == m.node.name && (s.State == ha.Started || s.State == ha.Migrate)
	able := func(n *node) bool {
		return n.emu.Member() && c.loop.Now()-max(a.of(n).noLRM, a.of(n).slow, n.writesFailUntil, n.stalledUntil) > newsTime
	}
	return wanted && !m.paused && slices.Equal(a.c.filesOn(m.sid), []string{m.node.name}) && able(m.node) && able(m.to)
}
