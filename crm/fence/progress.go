package fence

import (
	"maps"
	"time"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// Progress is what a CRM has observed of the offline nodes. It is saved while their fencing may depend on that, so that
// a restart or a crash of the CRM does not begin the waits again.
//
// Invariant: the successor is in the state of a predecessor that was suspended at the time Watched. It has the same
// monotonic clock and the same pmxcfs, which has counted no change of the membership, and a running CRM accepts a
// longer pause. The successor compares the locks with the saved stamps, as the predecessor would have done. A save
// that fails therefore only costs a wait.
type Progress struct {
	Boot        string         `json:"boot"`
	Watched     ha.Instant     `json:"watched"` // the membership was unchanged until then
	Version     MembersVersion `json:"version"`
	StableSince ha.Instant     `json:"stable_since"`

	Members  Members                 `json:"members"`
	JoinedAt map[string]ha.Epoch     `json:"joined_at"` // of the nodes that were ever seen online
	Away     map[string]savedAbsence `json:"away"`
	Manager  savedManagerLock        `json:"manager"`

	RecentHang time.Duration `json:"recent_hang"` // see [Detector.Configure]
	HangSeen   ha.Instant    `json:"hang_seen"`
	PerlPeer   bool          `json:"perl_peer,omitempty"`
}

// savedAbsence is an [absence], and the other times that are kept for an offline node.
type savedAbsence struct {
	Since    ha.Instant `json:"since"`
	Lost     bool       `json:"lost,omitempty"`
	Agent    savedLock  `json:"agent"`
	Manager  savedLock  `json:"manager"`
	Gone     ha.Instant `json:"gone"`      // see [Watch.GoneSince]
	LastSeen ha.Instant `json:"last_seen"` // see [nodestate.LastSeen]
}

// savedLock is a [LockHistory].
type savedLock struct {
	Stamp   ha.Epoch   `json:"stamp"`
	Expires ha.Instant `json:"expires"`
	Known   bool       `json:"known,omitempty"`
	Changed bool       `json:"changed,omitempty"`
}

func (s LockHistory) saved() savedLock {
	return savedLock{Stamp: s.Stamp, Expires: s.Expires, Known: s.known, Changed: s.changed}
}

func (s savedLock) history() LockHistory {
	return LockHistory{Stamp: s.Stamp, Expires: s.Expires, known: s.Known, changed: s.Changed}
}

// savedManagerLock is a [managerLock].
type savedManagerLock struct {
	Stamp   ha.Epoch   `json:"stamp"`
	Known   bool       `json:"known,omitempty"`
	Looked  ha.Instant `json:"looked"`
	Expires ha.Instant `json:"expires"`
}

// Times, in seconds.
const (
	// maxProgressGap is the longest time from the last saved sample to the first one of the successor. It covers a full
	// round and a restart, and is half of the pause that a running CRM accepts.
	maxProgressGap = 15
	// longestWait is for how long after a change of the membership a fencing may depend on the observations.
	longestWait = ha.LockLifetime + 2*RoundTime
)

// Progress returns the observations up to the last sample, or false if no wait depends on them. seen is when each node
// was last online. A cluster on etcd has none.
func (d *Detector) Progress(boot string, seen nodestate.LastSeen) (Progress, bool) {
	w := d.Watch
	mayWait := len(w.away) > 0 && w.stable.known && w.stable.until.Sub(w.stable.from) <= longestWait
	hasConfig := d.config.RecentHang != 0
	if !mayWait || !hasConfig || d.config.Corosync.Agreed() {
		return Progress{}, false
	}
	p := Progress{
		Boot: boot, Watched: w.stable.until, Version: w.stable.version, StableSince: w.stable.from,
		Members: maps.Clone(w.members), JoinedAt: maps.Clone(w.joinedAt), Away: map[string]savedAbsence{},
		Manager:    savedManagerLock{Stamp: w.manager.stamp, Known: w.manager.known, Looked: w.manager.looked, Expires: w.manager.expires},
		RecentHang: d.config.RecentHang, HangSeen: d.hangSeen, PerlPeer: d.perlPeer,
	}
	for node, a := range w.away {
		p.Away[node] = savedAbsence{
			Since: a.since, Lost: a.lost, Agent: a.agent.saved(), Manager: a.manager.saved(), Gone: w.GoneSince(node), LastSeen: seen[node],
		}
	}
	return p, true
}

// isContinuedBy reports whether nothing can have happened before a sample that a running CRM would have noticed.
func (p Progress) isContinuedBy(first Sample, boot string) bool {
	gap := first.Version.Ended.Sub(p.Watched)
	isRecent := p.Watched != 0 && p.Boot == boot && gap >= 0 && gap <= maxProgressGap
	hasSameMembers := first.Version.Known && first.Version.MembersVersion == p.Version
	return isRecent && hasSameMembers
}

// Resume takes over the observations of the previous CRM of this node, if they are still valid. It must be called before
// the first sample is observed.
func (d *Detector) Resume(p Progress, boot string, first Sample, seen nodestate.LastSeen) {
	if !p.isContinuedBy(first, boot) {
		return
	}
	d.inheritedHang = p.RecentHang
	d.hangSeen = p.HangSeen
	d.perlPeer = p.PerlPeer
	w := d.Watch
	w.members = p.Members
	w.stable = stableInterval{version: p.Version, known: true, from: p.StableSince, until: p.Watched}
	w.changes = changeCounter{members: p.Members, version: p.Version, gone: map[string]ha.Instant{}, until: p.Watched}
	w.manager = managerLock{stamp: p.Manager.Stamp, known: p.Manager.Known, looked: p.Manager.Looked, expires: p.Manager.Expires}
	for node, joined := range p.JoinedAt {
		w.seenOnline[node] = true
		w.joinedAt[node] = joined
	}
	for node, a := range p.Away {
		w.away[node] = &absence{since: a.Since, lost: a.Lost, agent: a.Agent.history(), manager: a.Manager.history()}
		w.changes.gone[node] = a.Gone
		seen[node] = a.LastSeen
	}
}
