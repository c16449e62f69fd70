package health

import (
	"errors"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/internal/view"
)

// restarts records when this node has restarted dead guests in the last hour. The status preserves the times for
// the next process and for other nodes. Each node publishes only its own restarts, so none is counted twice.
type restarts struct {
	of             map[ha.SID][]ha.Epoch // on the wall clock; nil until the old status was read
	ahead          ha.Seconds            // wall clock minus monotonic clock
	noRestartUntil ha.Instant            // if the old status was lost, no restart is allowed before this monotonic time
}

// refreshRestarts drops expired restarts and returns the rest. It must first be called before the status is first
// written.
func (c *Checker) refreshRestarts() map[ha.SID][]ha.Epoch {
	r := &c.restarts
	if r.of == nil {
		c.loadRestarts()
	}
	if len(r.of) == 0 {
		return nil
	}
	now := c.env.Now()
	step := ha.ClockOffset(now, c.env.Monotonic()) - r.ahead
	if max(step, -step) <= view.ClockSlack {
		step = 0
	}
	r.ahead += step
	for sid, times := range r.of {
		for i := range times {
			times[i] = times[i].Add(step) // setting the clock must not change the age of a restart
		}
		r.of[sid] = (ha.GuestHealth{Restarts: times}).RecentRestarts(now)
		if r.of[sid] == nil {
			delete(r.of, sid)
		}
	}
	return r.of
}

// loadRestarts reads the restarts of the previous process. If its status was overwritten before it could be read,
// the limit is assumed to be used up.
func (c *Checker) loadRestarts() {
	r := &c.restarts
	if c.lock.Published() {
		r.of, r.noRestartUntil = map[ha.SID][]ha.Epoch{}, c.env.Monotonic()+ha.RestartWindow
		return
	}
	published, err := c.publishedHealth(c.round.Node)
	if err != nil {
		return
	}
	r.of, r.ahead = map[ha.SID][]ha.Epoch{}, ha.ClockOffset(c.env.Now(), c.env.Monotonic())
	for sid, h := range published {
		r.of[sid] = slices.Clone(h.Restarts)
		c.records[sid] = checkRecord{passed: h.Passed, failover: h.Failover}
	}
}

// publishedHealth returns the health entries of a node. It treats a corrupt status as empty, because retrying would
// not help.
func (c *Checker) publishedHealth(node string) (map[ha.SID]ha.GuestHealth, error) {
	published, err := c.env.PublishedHealth(node)
	if damaged := (*ha.StatusError)(nil); errors.As(err, &damaged) {
		return nil, nil
	}
	return published, err
}

// publishedByOthers returns the health entries that the other nodes have for a service.
func (c *Checker) publishedByOthers(sid ha.SID) (all []ha.GuestHealth, err error) {
	ms, err := c.env.ReadManagerStatus()
	if err != nil {
		return nil, err
	}
	for _, node := range slices.Sorted(maps.Keys(ms.NodeStatus)) {
		if node == c.round.Node {
			continue
		}
		published, err := c.publishedHealth(node)
		if err != nil {
			return nil, err
		}
		all = append(all, published[sid])
		c.lock.Progress()
	}
	return all, nil
}

// restartWait returns how many seconds remain until the limit allows another restart of a guest.
func (c *Checker) restartWait(sid ha.SID, limit int) (ha.Seconds, error) {
	times := slices.Clone(c.refreshRestarts()[sid])
	others, err := c.publishedByOthers(sid)
	if err != nil {
		return 0, err
	}
	if c.restarts.of == nil {
		return 0, errors.New("the status of this node cannot be read")
	}
	for _, h := range others {
		times = append(times, h.Restarts...)
	}
	now := c.env.Now()
	return max(AllowedFrom(times, limit, now).Sub(now), c.restarts.noRestartUntil.Sub(c.env.Monotonic())), nil
}

// countRestart counts a restart, and returns a function that takes it back.
func (c *Checker) countRestart(sid ha.SID) (undo func()) {
	r := &c.restarts
	now := c.env.Now()
	if len(c.refreshRestarts()) == 0 {
		r.ahead = ha.ClockOffset(now, c.env.Monotonic())
	}
	r.of[sid] = append(r.of[sid], now)
	return func() {
		if n := len(r.of[sid]); n > 0 {
			r.of[sid] = r.of[sid][:n-1]
		}
	}
}

// AllowedFrom returns the earliest time, not before now, at which a guest may be restarted if limit restarts are
// allowed per [ha.RestartWindow]. restarts are the earlier restarts on all nodes.
func AllowedFrom(restarts []ha.Epoch, limit int, now ha.Epoch) ha.Epoch {
	recent := ha.GuestHealth{Restarts: restarts}.RecentRestarts(now)
	if len(recent) < max(limit, 1) {
		return now
	}
	slices.Sort(recent)
	return recent[len(recent)-max(limit, 1)] + ha.RestartWindow
}
