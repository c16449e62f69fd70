package forecast

import (
	"maps"
	"slices"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
	"pveha/node/barrier/seal"
)

// filePrefix begins the names of all files of the forecast.
const filePrefix = "forecast-"

// statusFile keeps the status that a pve-ha-go LRM would have written on this node. It has the record of a survivor.
const statusFile = filePrefix + "lrm-status.json"

// savePeriod is how often that file is renewed while this node is a survivor, in seconds.
const savePeriod = 30

// syncBarrier runs the sync barrier of a pve-ha-go LRM on the observer's node. Its result is applied to all
// online nodes.
type syncBarrier struct {
	calls *barrier.Barrier
	env   *barrierEnv
	boot  string
	disk  Disk
	saved *ha.LRMStatus
	// savedContacts is the record of contacts as it is on the disk. The Perl LRM does not say when it exits, so
	// the record is saved at each change.
	savedContacts map[string]ha.Contact
}

// permission is what the sync barrier allows.
type permission struct {
	lock  bool            // to take a lock
	start bool            // to start guests
	down  map[string]bool // see [fence.Cluster.Down]
}

// newSyncBarrier continues with the saved status. perl is the last status of the node's Perl LRM, or nil.
func newSyncBarrier(node, boot string, perl *ha.LRMStatus, disk Disk) *syncBarrier {
	saved := loadStatus(disk)
	own := *saved
	// The Perl status gives a better estimate of when the last boot ended, unless the next LRM has already
	// replaced it.
	if perl != nil && !isStarting(perl) && perl.Timestamp >= own.Timestamp {
		own.Mode = perl.Mode
		own.Timestamp = perl.Timestamp
	}
	env := &barrierEnv{node: node, boot: boot, own: &own, disk: disk, files: map[string][]byte{}, values: map[string][]byte{}}
	env.keptRecord = saved.Boot == boot || hasEnded(&own)
	return &syncBarrier{calls: barrier.New(env, node, "lrm", boot), env: env, boot: boot, disk: disk, saved: saved}
}

// loadStatus returns an empty status if there is none, or it is damaged.
func loadStatus(disk Disk) *ha.LRMStatus {
	text, err := disk.LoadLocal(statusFile)
	if err != nil || len(text) == 0 {
		return &ha.LRMStatus{}
	}
	status, err := ha.ParseLRMStatus(statusFile, text)
	if err != nil {
		return &ha.LRMStatus{}
	}
	return status
}

// hasBooted reports whether the observer last ran in an earlier boot.
func (r *syncBarrier) hasBooted() bool { return r.saved.Boot != "" && r.saved.Boot != r.boot }

// step plays one round of the LRM.
func (r *syncBarrier) step(s *Sample, fenced map[string]ha.Fenced) permission {
	r.env.fenced = fenced
	r.env.sample, r.env.noQuorum = s, false
	if answer, known := r.calls.PrepareAnswer(); known {
		perl := s.lrm(r.env.node)
		r.env.own = &ha.LRMStatus{State: perl.State, Mode: perl.Mode, Timestamp: s.Wall, Boot: r.boot, Guests: noGuests, Answer: answer}
		r.save()
	}
	current := r.calls.EnsureCurrent()
	allowed := permission{lock: current, start: current && r.calls.EnsureGuestLists(), down: map[string]bool{}}
	for node := range s.Members {
		allowed.down[node] = r.calls.IsDown(node)
	}
	return allowed
}

// watchWithoutQuorum lets the record of contacts continue while the node has no quorum.
func (r *syncBarrier) watchWithoutQuorum(members store.Members, at ha.Instant) {
	s := &Sample{At: at, Members: fence.Members{}, Version: fence.MembersVersion{Changes: members.Version}}
	for node, m := range members.Nodes {
		s.Members[node] = nodestate.Member{Online: m.Online}
	}
	r.env.sample, r.env.noQuorum = s, true
	r.calls.Invalidate()
	r.calls.WatchMembers()
}

// save writes only what has changed, unless this node is a survivor.
func (r *syncBarrier) save() {
	if h := r.calls.Handover(); r.savedContacts == nil || !maps.Equal(h.Contacts, r.savedContacts) {
		r.env.SaveLocal(seal.File, h.Encode())
		r.savedContacts = maps.Clone(h.Contacts)
	}
	own := r.env.own
	isDue := len(own.Answer.Left) > 0 && own.Timestamp.Sub(r.saved.Timestamp) >= savePeriod
	hasChanged := own.Boot != r.saved.Boot || own.Mode != r.saved.Mode || !slices.Equal(own.Answer.Left, r.saved.Answer.Left)
	if isDue || hasChanged {
		r.disk.SaveLocal(statusFile, own.Encode())
		r.saved = own
	}
}

// confirm states that nodes are off, as an administrator would.
func (r *syncBarrier) confirm(nodes []string) {
	for _, node := range nodes {
		_ = r.calls.Confirm(node, ha.Confirmation{By: "the forecast", Time: r.env.Now()}) // the files are in memory
	}
}
