package barrier

import (
	"encoding/json"

	"pveha/internal/ha"
)

// progress is how far the timed waits for the offline nodes have come. A daemon keeps saving it while they run, so
// that its successor need not begin them again, even after a crash.
//
// Invariant: the successor continues only where one process would have done so too. The boot, pmxcfs and the members are
// the same, and the time since the last saved view is too short for [membership.classify] to suspect a loss of quorum. A
// save that fails therefore only costs a wait. A loss that either process has seen withdraws the progress.
type progress struct {
	Boot         string     `json:"boot"`
	StoreStart   int64      `json:"store_start"` // see [Env]
	Membership   int64      `json:"membership"`  // its version
	Watched      ha.Instant `json:"watched"`     // the time of the last view
	QuorateSince ha.Instant `json:"quorate_since"`
	StableSince  ha.Instant `json:"stable_since"`
	Stayed       bool       `json:"stayed,omitempty"` // see [state]
}

const (
	// maxProgressGap is the longest gap, in seconds. It covers a full round and a restart, and is less than [slack].
	maxProgressGap = 15
	// progressInterval is the shortest time between two saves.
	progressInterval = 2
)

func progressFile(daemon string) string { return "wait-" + daemon + ".json" }

// isContinuedBy reports whether the first view of a process belongs to the same period of quorum.
func (p progress) isContinuedBy(v view, boot string) bool {
	gap := v.now.Sub(p.Watched)
	return p.Watched != 0 && p.Boot == boot && p.Membership == v.version && gap >= 0 && gap <= maxProgressGap && v.lacksNodes()
}

// takeProgress removes the file of the previous process, and returns the zero value if it cannot be used.
func (b *Barrier) takeProgress() progress {
	var p progress
	text, err := b.env.TakeLocal(progressFile(b.daemon))
	if err != nil || json.Unmarshal(text, &p) != nil {
		return progress{} // the waits begin again
	}
	return p
}

// continueProgress takes over the waits of the previous process at the first view.
func (b *Barrier) continueProgress() {
	p := b.inherited
	b.inherited = progress{}
	if !p.isContinuedBy(b.members.view, b.boot) {
		return
	}
	if start, err := b.env.StoreStart(); err != nil || start != p.StoreStart {
		return
	}
	b.members.quorateSince, b.members.stableSince = p.QuorateSince, p.StableSince
	for node := range b.absent.since {
		b.absent.since[node] = p.StableSince
	}
	if p.Stayed {
		b.survivor.apply(shared)
	}
}

// saveProgress renews the file while a wait may run.
func (b *Barrier) saveProgress() {
	m := b.members
	mayWait := m.lacksNodes() && m.now.Sub(m.stableSince) <= SelfFenceTimeout+slack
	if !mayWait || m.now.Sub(b.progressSaved) < progressInterval {
		return
	}
	start, err := b.env.StoreStart()
	if err != nil {
		return
	}
	b.progressSaved = m.now
	text, _ := json.Marshal(progress{ // it has only strings and numbers
		Boot: b.boot, StoreStart: start, Membership: m.version, Watched: m.now,
		QuorateSince: m.quorateSince, StableSince: m.stableSince, Stayed: b.survivor.hasStayed(),
	})
	b.env.SaveLocal(progressFile(b.daemon), text)
}

// withdrawProgress is called for a loss of quorum, which need not change the version of the membership.
func (b *Barrier) withdrawProgress() {
	b.inherited = progress{}
	if b.progressSaved != 0 {
		b.progressSaved = 0
		b.env.SaveLocal(progressFile(b.daemon), []byte("{}"))
	}
}
