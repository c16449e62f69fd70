package fence

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// watched returns a watch after steps, ten seconds apart, of node b, which is master.
func watched(steps string) (*Watch, *world) {
	w := &world{now: 1000, stamps: map[string]ha.Epoch{"b": 990, "": 990}}
	watch := NewWatch(w)
	var offline []string
	for step := range strings.FieldsSeq(steps) {
		switch w.now += 10; step {
		case "refresh":
			w.stamps["b"], w.stamps[""] = w.now, w.now
		case "release":
			clear(w.stamps)
		case "leave":
			offline = []string{"b"}
		case "join":
			offline = nil
		case "forget":
			watch.Forget()
		}
		watch.Update(members(offline...))
	}
	return watch, w
}

func TestWhenAPromiseHolds(t *testing.T) {
	for steps, want := range map[string]bool{
		"join refresh leave":                    true,
		"join refresh leave join refresh leave": true,
		"join refresh":                          false,
		"join leave":                            false,
		"join refresh release leave":            false,
		"join refresh leave join leave":         false, // it may have booted
		"join refresh leave refresh":            false, // another node has the lock
		"join refresh leave forget":             false,
	} {
		watch, w := watched(steps)
		lock, holds := watch.AgentLock("b", w.stamps["b"])
		require.Equal(t, want, holds, steps)
		require.GreaterOrEqual(t, lock.Since, w.stamps["b"], "never counted from before the refresh")
		_, holds = watch.AgentLock("b", w.stamps["b"]-60)
		require.False(t, holds, "the status is from an earlier LRM")
	}
}

func TestAnEarlierSightingCountsOnlyWhileWatching(t *testing.T) {
	for steps, want := range map[string]ha.Epoch{"join": 7, "leave": 0, "": 0} {
		watch, w := watched(steps)
		w.stamps["b"], w.now, w.seenFor = w.now, w.now+10, 7
		watch.Update(members())
		lock, _ := watch.AgentLock("b", w.stamps["b"])
		require.Equal(t, want, w.now-lock.Since, steps)
	}
}

func TestWhoseManagerLockItIs(t *testing.T) {
	lostWith := func(steps, master string, written, promise ha.Epoch) bool {
		watch, _ := watched(steps)
		_, lost := watch.ManagerLock(&ha.ManagerStatus{MasterNode: master, Timestamp: written, Promise: promise})
		return lost
	}
	require.True(t, lostWith("join refresh leave", "b", 1020, 25))
	require.False(t, lostWith("join refresh leave", "b", 1020, 0), "it has resigned")
	require.False(t, lostWith("join refresh leave", "c", 1020, 25), "the master is online")
	require.False(t, lostWith("join refresh leave", "b", 900, 25), "its lock had expired")
	require.False(t, lostWith("join refresh leave refresh", "b", 1020, 25), "it was replaced")
}

func TestOnlyPlausiblePromisesCount(t *testing.T) {
	c := Config{FenceOptions: hacfg.DefaultFenceOptions()}
	for promise, want := range map[ha.Epoch]ha.Epoch{-5: 0, 0: 0, 1: 0, 25: 28, 92: 95, 120: 0, math.MaxInt64: 0} {
		require.Equal(t, want, c.Plan("b", promise).Silence, promise)
	}
	c.Promises = false
	require.Zero(t, c.Plan("b", 92).Silence)
}

func TestBrakes(t *testing.T) {
	c := Config{FenceOptions: hacfg.DefaultFenceOptions()}
	fight := map[string]ha.FenceRecord{"b": {By: "a", Time: 100}, "a": {By: "b", Time: 400}}
	watch, w := watched("join leave")
	require.Empty(t, c.Brake("b", watch, nil))
	require.Contains(t, c.Brake("a", watch, nil), "this node")
	require.Contains(t, c.Brake("c", watch, nil), "not known to be offline")
	require.Contains(t, c.Brake("b", watch, fight), "fenced in turn")
	require.Empty(t, c.Brake("b", watch, map[string]ha.FenceRecord{"a": fight["a"], "b": {By: "a", Time: 500}}), "its first fence")
	w.now += c.BootDelay
	require.Empty(t, c.Brake("b", watch, fight))
	watch.Update(members("b", "c"))
	require.Empty(t, c.Brake("b", watch, nil))
	watch.Update(members("b", "c", "d"))
	require.Contains(t, c.Brake("b", watch, nil), "3 of 5")

	watch, w = watched("leave")
	require.Contains(t, c.Brake("b", watch, nil), "not seen it online")
	w.now += c.BootDelay
	require.Empty(t, c.Brake("b", watch, nil))

	require.False(t, c.Minority(1, 2))
	c.Corosync.QDevice = true
	require.True(t, c.Minority(1, 2))
}
