package pve

import (
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// Quorum counts the votes of corosync, and pmxcfs may join up to six seconds later: on a node that
// boots, and on one that lost quorum during a write. Meanwhile a node that has been away has quorum
// and old files. Its LRM would start guests that have long been moved, and run elsewhere.

// longAway is after how long without quorum the files count as old. A node with guests has been
// reset by then.
const longAway = ha.LockLifetime * time.Second

// joining is the wait for current files. Its times are by Boot.
type joining struct {
	asked, current bool
	away           bool          // the last answer was no
	since          time.Duration // the first such answer in a row
}

// Quorate reports whether the node has quorum, and has had the time to get the files of the others.
// An LRM that starts among most of the nodes, as after an update, does not wait.
func (l *LRM) Quorate() bool {
	j, quorate, now := &l.joining, l.Node.Quorate(), l.Boot()
	first := !j.asked
	changed := first || j.away == quorate
	if changed {
		j.asked, j.away, j.since = true, !quorate, now
	}
	switch {
	case !quorate:
		j.current = j.current && now-j.since < longAway
	case j.current, first && l.mostAreOnline(), now-j.since >= hacfg.JoinTime:
		j.current = true
	case changed:
		l.Logf(ha.LevelInfo, "waiting %.0f s for other nodes, which may have newer files", hacfg.JoinTime.Seconds())
	}
	return quorate && j.current
}

func (l *LRM) mostAreOnline() bool {
	members, err := l.ClusterMembers()
	corosync, _ := l.Corosync() // without it, each node has one vote
	lead := 0
	for name, m := range members.Nodes {
		if m.Online {
			lead += corosync.Votes(name)
		} else {
			lead -= corosync.Votes(name)
		}
	}
	return err == nil && (lead > 0 || members.Cluster == nil)
}
