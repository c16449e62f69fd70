package health

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"pveha/internal/ha"
)

// A unit or container is failed over if a restart cannot help: its check has not succeeded since it started, or its
// restarts are used up. As after too many crashes, the LRM reports a failed start, and any master relocates the
// service. A check that has never succeeded on any node may simply be wrong, and has no consequences.

// lookupPause is the time between two searches for a success of the check on other nodes, in seconds.
const lookupPause = 60

// checkRecord is what this node keeps about a service's check, also after the service has left. See
// [ha.GuestHealth.Passed] and [ha.GuestHealth.Failover].
type checkRecord struct {
	passed   string
	failover ha.Epoch
}

// addRecords adds the records to the health entries for the status, and drops those that have expired.
func (c *Checker) addRecords(all map[ha.SID]ha.GuestHealth) {
	for sid, record := range c.records {
		h := all[sid]
		h.Passed, h.Failover = record.passed, record.failover
		if !h.FailedOver(c.env.Now()) {
			h.Failover = 0
		}
		if h.Passed == "" && h.Failover == 0 {
			delete(c.records, sid)
			continue
		}
		all[sid] = h
	}
}

// digest identifies the check of a service. It differs for a new guest with the same ID.
func (c *Checker) digest(sid ha.SID, g *checked) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", g.watch.rule.checks(), c.env.Traits(sid).Mark))
	return hex.EncodeToString(sum[:4])
}

// shareSuccess records that a check has succeeded here. For one that has only failed so far, it looks for such a
// record on all nodes.
func (c *Checker) shareSuccess(sid ha.SID, g *checked) {
	w, record := g.watch, c.records[sid]
	switch {
	case !w.container() || !c.round.Full:
	case w.agent.answered:
		record.passed = c.digest(sid, g)
		c.records[sid] = record
	case !w.hasSucceeded && w.agent.misses > 0 && c.env.Monotonic() >= g.nextLookup:
		g.nextLookup = c.env.Monotonic() + lookupPause
		digest := c.digest(sid, g)
		others, _ := c.publishedByOthers(sid) // after an error, the next lookup tries again
		w.hasSucceeded = record.passed == digest || slices.ContainsFunc(others, func(h ha.GuestHealth) bool { return h.Passed == digest })
	}
}

// mayFailOver reports whether a service may be given up. Within an hour each node does that once, and all nodes together
// at most as often as the policy allows restarts, so a check that fails everywhere does not keep the service moving.
func (c *Checker) mayFailOver(sid ha.SID, g *checked, cfg ha.ServiceConfig) bool {
	now := c.env.Now()
	switch {
	case !g.watch.container(): // the master would migrate a VM, which does not revive it
		return false
	case g.policy.MaxCrashes != nil && *g.policy.MaxCrashes == 0:
		return false
	case cfg.MaxRelocate <= len(c.round.Services[sid].FailedNodes): // it would get the state error
		return false
	case ha.GuestHealth{Failover: c.records[sid].failover}.FailedOver(now):
		return false
	}
	others, err := c.publishedByOthers(sid)
	recent := slices.DeleteFunc(others, func(h ha.GuestHealth) bool { return !h.FailedOver(now) })
	return err == nil && len(recent) < g.policy.MaxRestarts
}

// failOver fails the master's command. If that command already has a result, a later round fails the next one.
func (c *Checker) failOver(sid ha.SID, g *checked, workers Workers) {
	if !workers.Fail(sid) {
		return
	}
	record := c.records[sid]
	record.failover = c.env.Now()
	c.records[sid] = record
	now := c.env.Monotonic()
	c.report(sid, g.policy.ID, "keeps failing its check", "is relocated if another node can take it: "+g.watch.Finding(now).Reason)
	g.watch.RecordAttempt(now)
}
