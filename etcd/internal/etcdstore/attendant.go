package etcdstore

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
)

const (
	// BeatPeriod is the interval between the heartbeats of a node.
	BeatPeriod = time.Second
	// maxSilence is the time without a heartbeat after which a node is marked offline. Time counts only
	// while the observing node can write its own heartbeats, because no node can write during an election.
	maxSilence = 2500 * time.Millisecond
	// maxGap is the longest interval between the observing node's own heartbeats that still counts as
	// uninterrupted.
	maxGap = 2 * BeatPeriod
)

// Attendant sends the heartbeats of its node, marks silent nodes as offline, and compacts the database.
// Each node runs one in a separate process from its etcd member, so the node stays online if that member
// freezes.
//
// Safety does not depend on its timing. A node that is marked offline by mistake returns with its next
// heartbeat.
type Attendant struct {
	s         *Store
	published string // guarded by the mutex of the store
	log       func(ha.Entry)
	keeper    keeper

	since, last time.Duration // the first and last heartbeat of the current uninterrupted series, on the boot clock
	complaint   string
}

// Attendant returns the attendant for the store's node. published holds the values that [Store.KV]
// returns for that node.
func (s *Store) Attendant(published map[string]string, log func(ha.Entry)) *Attendant {
	value, _ := json.Marshal(published) // cannot fail for strings
	a := &Attendant{s: s, published: string(value), log: log}
	a.keeper = keeper{s: s.shared, logf: a.logf}
	return a
}

func (a *Attendant) logf(level ha.Level, format string, args ...any) {
	a.log(ha.Entry{Level: level, Text: fmt.Sprintf(format, args...)})
}

// Run takes a step every [BeatPeriod] until ctx ends.
func (a *Attendant) Run(ctx context.Context) {
	for ctx.Err() == nil {
		pause, complaint := BeatPeriod, ""
		if err := a.Step(ctx); err != nil && ctx.Err() == nil {
			pause, complaint = BeatPeriod/4, err.Error()
		}
		switch {
		case complaint != "" && a.complaint == "":
			a.logf(ha.LevelWarning, "this node cannot report to the cluster - %s", complaint)
		case complaint == "" && a.complaint != "" && ctx.Err() == nil:
			a.logf(ha.LevelNotice, "this node reports to the cluster again")
		}
		a.complaint = complaint
		_ = a.s.cfg.Clock.Sleep(ctx, pause) // the loop condition checks ctx
	}
}

// Step sends one heartbeat and maintains the database.
func (a *Attendant) Step(ctx context.Context) error {
	first, err := a.beat(ctx)
	switch {
	case isFull(err):
		a.keeper.freeSpace(ctx, a.turn())
	case err == nil && first:
		a.keeper.compact(ctx)
	}
	return err
}

// turn returns how many online nodes precede this one. The result is capped at two, because the watchdogs
// keep running while a node waits for its turn.
func (a *Attendant) turn() int {
	a.s.mu.Lock()
	defer a.s.mu.Unlock()
	before, _ := slices.BinarySearch(slices.Sorted(maps.Keys(onlineNodes(a.s.replica.keys[onlineKey]))), a.s.cfg.Node)
	return min(before, 2)
}

// beat writes a heartbeat, marks silent nodes as offline and revokes abandoned domain locks. It
// reports whether this node's name sorts first among the online nodes.
func (a *Attendant) beat(ctx context.Context) (first bool, err error) {
	clock, local := a.s.cfg.Clock, a.s.cfg.Node
	var before, online map[string]bool
	err = a.s.transact(ctx, func(t *txn) error {
		if !t.enrolled(local) {
			return fail(store.ErrNoQuorum, "the cluster has no node '%s'", local)
		}
		now := clock.Boot()
		before = onlineNodes(t.get(onlineKey))
		online = maps.Clone(before)
		online[local] = true
		if now-a.since > maxSilence && now-a.last < maxGap {
			maps.DeleteFunc(online, func(node string, _ bool) bool {
				return node != local && now-t.keys[beatKeys+node].seen > maxSilence && t.get(beatKeys+node).exists()
			})
		}
		if !maps.Equal(before, online) {
			t.putOnline(online)
		}
		if string(t.keys[publishedKeys+local].value) != a.published {
			t.put(publishedKeys+local, a.published)
		}
		t.put(beatKeys+local, "")
		t.sweepDomains(max(now-store.DomainHold, a.keeper.full), online)
		return nil
	})
	if err != nil {
		return false, err
	}
	now := clock.Boot()
	if now-a.last >= maxGap {
		a.since = now
	}
	a.last = now
	if !before[local] {
		a.logf(ha.LevelNotice, "this node is online")
	}
	for node := range before {
		if !online[node] {
			a.logf(ha.LevelWarning, "node '%s' is silent, and offline now", node)
		}
	}
	return slices.Min(slices.Collect(maps.Keys(online))) == local, nil
}
