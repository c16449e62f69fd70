package nodestate

import (
	"cmp"
	"maps"

	"pveha/internal/ha"
)

// SilentAfter is how old the status of an LRM may become, in seconds, before its
// node takes no more services. An LRM without work writes every 20 to 30 seconds.
const SilentAfter = 60

// Tracker remembers when a master has last seen each node, and has last heard of its LRM.
type Tracker struct {
	// lastOnline is when a node was last seen online or, if it never was, when it was first asked
	// about. It is not part of the manager status.
	lastOnline LastSeen
	updated    ha.Instant // by the last View; 0 before the first
	lrms       map[string]*lrm
}

// lrm is what the master remembers of an LRM.
type lrm struct {
	known     bool       // its status could be read at least once
	written   ha.Epoch   // time stamp of the status, by the wall clock of its node
	changedAt ha.Instant // when the time stamp changed last, by our own clock
	awayUntil ha.Instant // when its node was last seen offline, by our own clock; 0: never
	mode      ha.LRMMode // as read last, "" for never
}

// NewTracker returns the tracker of a new master. It gives every node the full fence delay again,
// unless seen has an earlier time from before this node became master.
func NewTracker(seen LastSeen) *Tracker {
	t := &Tracker{lastOnline: LastSeen{}, lrms: map[string]*lrm{}}
	maps.Copy(t.lastOnline, seen)
	return t
}

// Reading is the status of an LRM with the monotonic and wall-clock time at which it was read. Each
// reading has its own times because a round may take longer than [SilentAfter].
type Reading struct {
	Status *ha.LRMStatus // nil if it is corrupt
	At     ha.Instant
	Wall   ha.Epoch
}

// View notes the members and what was read of the LRMs, and returns what is known of the nodes now.
// states are those before this round.
func (t *Tracker) View(states States, members map[string]Member, readings map[string]Reading, now ha.Instant) *View {
	v := &View{
		Members: members, LRMs: map[string]*ha.LRMStatus{}, Joined: map[string]*ha.LRMStatus{}, Modes: map[string]ha.LRMMode{},
		Away: map[string]ha.Seconds{}, Heard: map[string]bool{}, Booting: map[string]bool{},
	}
	t.see(states, members, now)
	for node, since := range t.lastOnline {
		v.Away[node] = now.Sub(since)
		if states[node] == ha.NodeGone && v.Away[node] >= ForgetDelay {
			delete(t.lastOnline, node) // it is forgotten in this round
		}
	}
	for node, r := range readings {
		l := cmp.Or(t.lrms[node], &lrm{})
		t.lrms[node] = l
		member, configured := members[node]
		if configured && !member.Online {
			l.awayUntil = now
		}
		if member.Online && l.awayUntil != 0 && now.Sub(l.awayUntil) <= SilentAfter {
			v.Booting[node] = true
		}
		lrms, known := v.Joined, states[node] != ""
		if known {
			lrms = v.LRMs
		}
		if r.Status != nil {
			l.note(r)
			lrms[node], v.Heard[node] = r.Status, r.At.Sub(l.changedAt) <= SilentAfter
		}
		if !known {
			continue
		}
		v.Modes[node] = cmp.Or(l.mode, ha.ModeUnknown)
		if l.mode == "" && states[node] == ha.NodeMaintenance {
			v.Modes[node] = ha.ModeMaintenance
		}
	}
	v.Results = Results(v.LRMs)
	return v
}

func (t *Tracker) see(states States, members map[string]Member, now ha.Instant) {
	if t.updated != 0 {
		t.lastOnline.DiscountPause(t.updated, now)
	}
	t.updated = now
	for node, member := range members {
		if member.Online {
			t.lastOnline[node] = now
		}
	}
	for node, state := range states {
		if state == ha.NodeGone {
			t.CheckFenceDelay(node, now) // starts its clock
		}
	}
}

// note records a status. The clocks of the nodes may differ, so only a change of the timestamp
// shows that the LRM is alive. The first timestamp has no predecessor and is compared with the
// local wall clock.
func (l *lrm) note(r Reading) {
	switch written := r.Status.Timestamp; {
	case !l.known:
		l.changedAt = r.At.Add(-max(r.Wall.Sub(written), 0))
	case l.written != written:
		l.changedAt = r.At
	}
	l.known, l.written = true, r.Status.Timestamp
	if r.Status.Extra["mode"] == nil { // else it has an unknown shape
		l.mode = cmp.Or(r.Status.Mode, ha.ModeActive)
	}
}

// Written returns the time stamp of the last status of an LRM that could be read.
func (t *Tracker) Written(node string) ha.Epoch { return cmp.Or(t.lrms[node], &lrm{}).written }

// CheckFenceDelay reports whether an offline node has been away for [FenceDelay]. If it was neither seen online
// nor asked about before, the delay starts with this call.
func (t *Tracker) CheckFenceDelay(node string, now ha.Instant) bool {
	if _, running := t.lastOnline[node]; !running {
		t.lastOnline[node] = now
	}
	return t.Away(node, now) >= FenceDelay
}

// Away returns for how many seconds a node has not been seen online, or 0 if
// that is not known.
func (t *Tracker) Away(node string, now ha.Instant) ha.Seconds {
	if since, known := t.lastOnline[node]; known {
		return now.Sub(since)
	}
	return 0
}
