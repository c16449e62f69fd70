package crm

import (
	"encoding/json"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// ProgressStore is an environment that keeps a [fence.Progress] for the next CRM of this node.
type ProgressStore interface {
	// LoadProgress returns nil if nothing was saved.
	LoadProgress() ([]byte, error)
	// SaveProgress does not wait for the disk, and may fail.
	SaveProgress(text []byte)
	// BootID returns the present [ha.LRMStatus.Boot] of this node.
	BootID() string
}

// progressFile passes the observations of the failure detector from one process to the next.
type progressFile struct {
	store     ProgressStore  // nil if the environment has none
	inherited fence.Progress // until the first sample
	savedAt   ha.Instant     // when this process has last saved its own
	hasSaved  bool           // the file may have observations, of this process or an earlier one
}

func newProgressFile(env Env) *progressFile {
	store, keepsProgress := env.(ProgressStore)
	f := &progressFile{store: store}
	if !keepsProgress {
		return f
	}
	var p fence.Progress
	if text, err := store.LoadProgress(); err == nil && json.Unmarshal(text, &p) == nil { // otherwise the waits begin again
		f.inherited = p
		f.hasSaved = p.Watched != 0 && p.Boot == store.BootID()
	}
	return f
}

// resume is called before each sample is observed. Only the first call has an effect.
func (f *progressFile) resume(d *fence.Detector, sample fence.Sample, seen nodestate.LastSeen) {
	if f.inherited.Watched != 0 {
		d.Resume(f.inherited, f.store.BootID(), sample, seen)
		f.inherited = fence.Progress{}
	}
}

// save is called after each sample.
func (f *progressFile) save(d *fence.Detector, now ha.Instant, seen nodestate.LastSeen) {
	if f.store == nil || now.Sub(f.savedAt) < sampleInterval {
		return
	}
	p, mayWait := d.Progress(f.store.BootID(), seen)
	if !mayWait {
		return
	}
	text, _ := json.Marshal(p) // it has only strings and numbers
	f.store.SaveProgress(text)
	f.savedAt = now
	f.hasSaved = true
}

// withdraw is called for a loss of quorum, which need not change the version of the membership.
func (f *progressFile) withdraw() {
	f.inherited = fence.Progress{}
	if f.hasSaved {
		f.hasSaved = false
		f.store.SaveProgress([]byte("{}"))
	}
}
