package invariants

import (
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
)

// detectionTime is how long a node may take to learn that a guest's instance on another node has
// stopped. The other node may have lost power, which corosync must first detect.
const detectionTime = 30 * time.Second

// Kills checks [JustifiedKill] just before a kill. It judges by the processes that really exist,
// not by what a daemon has reported about them.
func (a *Audit) Kills(n *cluster.Node, sid ha.SID) {
	if why := a.objection(n, sid); why != "" {
		a.violated(JustifiedKill, "%s is killed on %s, %s", sid, n.Name, why)
	}
}

func (a *Audit) objection(n *cluster.Node, sid ha.SID) string {
	switch h := n.IdleQEMUs[sid]; {
	case n.Units.Shutdown != "":
		return "" // every process of the node is about to end
	case n.Guests[sid] != nil && n.Guests[sid].UnreportedPause && a.hasLostConfig(n.Guests[sid]):
		return "" // it looks like the target of a migration that was given up, whose memory may be older than the disks
	case n.Guests[sid] != nil && !a.ranElsewhere(n, sid):
		return "and runs nowhere else"
	case h == nil || h.Migration == nil:
		return ""
	case h == h.Migration.Receiver && h.Migration.CanSucceed():
		return "and its migration is in progress"
	case a.canResume(h.Migration):
		return "and its source could be resumed"
	}
	return ""
}

// hasLostConfig reports whether an instance is without its configuration, or has been until another move brought that back.
func (a *Audit) hasLostConfig(m *cluster.Instance) bool {
	return !m.Node.HasConfig(m.SID) || a.commands.handed[location{m.SID, m.Node.Name}] > m.Since
}

// ranElsewhere reports whether another node runs a second copy, or did so until a moment ago.
func (a *Audit) ranElsewhere(n *cluster.Node, sid ha.SID) bool {
	return slices.ContainsFunc(a.c.Nodes, func(other *cluster.Node) bool {
		ended := other.Ended[sid]
		return other != n && (other.Guests[sid] != nil || ended > n.Guests[sid].Since && a.c.Loop.Now()-ended < detectionTime)
	})
}

// canResume reports whether a migration has broken off with both QEMUs intact, the guest is wanted, and
// two pve-ha-go LRMs are able to find that out.
func (a *Audit) canResume(m *cluster.Migration) bool {
	source, c := m.Host.IdleQEMUs[m.SID], m.Host.Cluster
	if source == nil || source.Migration != m || source.Stale || source.Refused || m.To.IdleQEMUs[m.SID] != m.Receiver || c.ForeignMigration[m.SID] {
		return false
	}
	s := a.ownStatus(m.Host).ServiceStatus[m.SID]
	wanted := s != nil && s.Node == m.Host.Name && (s.State == ha.Started || s.State == ha.Migrate)
	able := func(n *cluster.Node) bool {
		return n.Emu.Member() && c.Loop.Now()-max(a.of(n).noLRM, a.of(n).slow, n.WritesFailUntil, n.StallEnd()) > detectionTime
	}
	return wanted && !m.Paused && slices.Equal(a.c.FilesOn(m.SID), []string{m.Host.Name}) && able(m.Host) && able(m.To)
}
