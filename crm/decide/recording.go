package decide

import (
	"maps"

	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// recordingReader keeps what it reads, and reads each fact only once. So a round sees one consistent value even
// if the cluster changes meanwhile, and can be replayed from the recorded facts.
type recordingReader struct {
	source Reader
	facts  *Facts
}

// readOnce returns a recorded value, or reads and records it.
func readOnce[K comparable, V any](recorded *map[K]V, key K, read func() V) V {
	value, known := (*recorded)[key]
	if !known {
		value = read()
		lazymap.Set(recorded, key, value)
	}
	return value
}

func (r recordingReader) NodeLost(node string, status *ha.ManagerStatus) bool {
	return readOnce(&r.facts.Lost, node, func() bool { return r.source.NodeLost(node, status) })
}

func (r recordingReader) NodeReleases() Releases {
	if r.facts.Releases == nil {
		r.facts.Releases = new(r.source.NodeReleases())
	}
	return *r.facts.Releases
}

func (r recordingReader) TargetLRM(t Target) *ha.LRMStatus {
	return readOnce(&r.facts.Targets, t, func() *ha.LRMStatus { return r.source.TargetLRM(t) })
}

func (r recordingReader) GuestFit(q feasible.Question) placement.Fit {
	return readOnce(&r.facts.Fits, q, func() placement.Fit { return r.source.GuestFit(q) })
}

func (r recordingReader) FreeMemory() map[string]int64 {
	if r.facts.Free == nil {
		r.facts.Free = map[string]int64{}
		maps.Copy(r.facts.Free, r.source.FreeMemory())
	}
	return r.facts.Free
}

func (r recordingReader) MemoryNeed(sid ha.SID) int64 {
	return readOnce(&r.facts.Needs, sid, func() int64 { return r.source.MemoryNeed(sid) })
}

func (r recordingReader) SpreadGroups() placement.SpreadGroups {
	if r.facts.Spread == nil {
		r.facts.Spread = placement.SpreadGroups{}
		maps.Copy(r.facts.Spread, r.source.SpreadGroups())
	}
	return r.facts.Spread
}

func (r recordingReader) Steering() Steering {
	if r.facts.Drain == nil {
		r.facts.Drain = new(r.source.Steering())
	}
	return *r.facts.Drain
}

func (r recordingReader) RetryPolicy(sid ha.SID) RetryPolicy {
	return readOnce(&r.facts.Retry, sid, func() RetryPolicy { return r.source.RetryPolicy(sid) })
}

func (r recordingReader) WhyNotStopped(sid ha.SID, node string, since ha.Epoch) string {
	return readOnce(&r.facts.NotStopped, sid, func() string { return r.source.WhyNotStopped(sid, node, since) })
}

func (r recordingReader) OutagePlan(status *ha.ManagerStatus) *Waves {
	if r.facts.Outage == nil {
		r.facts.Outage = r.source.OutagePlan(status)
	}
	return r.facts.Outage
}

// StartBlockers is called at most once in a round.
func (r recordingReader) StartBlockers(status *ha.ManagerStatus) []string {
	r.facts.Blockers = r.source.StartBlockers(status)
	return r.facts.Blockers
}
