package etcdstore

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

const (
	// BeatPeriod is the time between two beats of a node.
	BeatPeriod = time.Second
	// maxSilence is after how long without a beat a node is offline. Only time counts in which the node that
	// judges has made its own: during an election nobody can.
	maxSilence = 2500 * time.Millisecond
	// maxGap is the longest time between two of these.
	maxGap = 2 * BeatPeriod
)

// Attendant keeps its node online, marks silent nodes as offline, and keeps the database small. Each node
// runs one, in a process that is not its member of etcd: the node outlives a member that is frozen.
//
// No proof rests on its times. A node that is marked by mistake is back with its next beat.
type Attendant struct {
	s         *Store
	published string
	log       func(ha.Entry)
	keeper    keeper

	since, last time.Duration // the first and the last beat without a gap, by Boot
	complaint   string
}

// Attendant returns that of the store's node. published has what [Store.KV] returns for the node.
func (s *Store) Attendant(published map[string]string, log func(ha.Entry)) *Attendant {
	value, _ := json.Marshal(published) // only strings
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
		_ = a.s.cfg.Clock.Sleep(ctx, pause) // the loop asks ctx
	}
}

// Step beats once, and tends the database.
func (a *Attendant) Step(ctx context.Context) error {
	first, err := a.beat(ctx)
	switch {
	case isFull(err):
		a.keeper.makeRoom(ctx, a.turn())
	case err == nil && first:
		a.keeper.compact(ctx)
	}
	return err
}

// turn returns how many online nodes come before this one, but at most two: the watchdogs are running.
func (a *Attendant) turn() int {
	a.s.mu.Lock()
	defer a.s.mu.Unlock()
	before, _ := slices.BinarySearch(slices.Sorted(maps.Keys(onlineNodes(a.s.replica.keys[onlineKey]))), a.s.cfg.Node)
	return min(before, 2)
}

// beat also reports whether this node is the first of those that are online.
func (a *Attendant) beat(ctx context.Context) (first bool, err error) {
	clock, local := a.s.cfg.Clock, a.s.cfg.Node
	var before, online map[string]bool
	err = a.s.transact(ctx, func(t *txn) error {
		if !t.enrolled(local) {
			return fail(pmxcfsio.ErrNoQuorum, "the cluster has no node '%s'", local)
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
		t.sweepDomains(max(now-pmxcfsio.DomainHold, a.keeper.full), online)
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
