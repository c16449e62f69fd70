package health

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// A service that keeps crashing is still restarted, but its command is then reported as failed. Every master treats
// that as a failed start and relocates the service, within the limit of max_relocate.

// crashes has the times at which services were started again on this node, by the monotonic clock.
type crashes map[ha.SID][]ha.Instant

func (all crashes) add(sid ha.SID, n int, now ha.Instant) {
	all[sid] = append(all.recent(sid, now), slices.Repeat([]ha.Instant{now}, min(n, 100))...)
}

func (all crashes) recent(sid ha.SID, now ha.Instant) []ha.Instant {
	return slices.DeleteFunc(slices.Clone(all[sid]), func(at ha.Instant) bool { return now.Sub(at) >= ha.RestartWindow })
}

// RecordCrash counts a restart after a crash, and reports whether the service should be relocated.
func (c *Checker) RecordCrash(sid ha.SID) (relocate bool) {
	c.crashes.add(sid, 1, c.env.Monotonic())
	relocate = c.keepsCrashing(sid)
	if relocate {
		c.reportCrashes(sid)
		c.sendAlerts()
	}
	return relocate
}

// relocateCrashing fails the commands of services that keep crashing and are restarted by something other than the
// LRM.
func (c *Checker) relocateCrashing(workers Workers) {
	maps.DeleteFunc(c.crashes, func(sid ha.SID, _ []ha.Instant) bool {
		s := c.round.Services[sid]
		return s == nil || s.Node != c.round.Node || s.State != ha.Started
	})
	for _, sid := range slices.Sorted(maps.Keys(c.crashes)) {
		if c.keepsCrashing(sid) && workers.Fail(sid) {
			c.reportCrashes(sid)
		}
	}
}

func (c *Checker) keepsCrashing(sid ha.SID) bool {
	limit := c.env.Policies().CrashLimit(sid)
	if limit == 0 || len(c.crashes.recent(sid, c.env.Monotonic())) < limit || !c.isChecked(sid) {
		return false
	}
	services, _, err := c.env.Services()
	return err == nil && services[sid].MaxRelocate > len(c.round.Services[sid].FailedNodes) // else it would get the state error
}

func (c *Checker) reportCrashes(sid ha.SID) {
	policy := ""
	if p := c.env.Policies().Health[sid]; p != nil {
		policy = p.ID
	}
	c.report(sid, policy, "keeps crashing", fmt.Sprintf("has crashed %d times within an hour, and is relocated if another node can take it", len(c.crashes[sid])))
	delete(c.crashes, sid)
}
