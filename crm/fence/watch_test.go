package fence

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// watched returns a watch after steps, ten seconds apart, of node b, which is master.
func watched(steps string) (*Watch, *world) {
	w := &world{now: 1000, stamps: map[string]ha.Instant{"b": 990, "": 990}}
	watch := NewWatch("a", w.now)
	var offline []string
	for step := range strings.FieldsSeq(steps) {
		w.now += 10
		switch step {
		case "refresh":
			w.stamps["b"], w.stamps[""] = w.now, w.now
		case "release":
			clear(w.stamps)
		case "leave":
			offline = []string{"b"}
			w.version.Changes++
		case "join":
			offline = nil
			w.version.Changes++
		case "blink": // it joins and leaves between two polls
			w.version.Changes += 2
		case "restart": // of the local pmxcfs, which counts up to the same number again
			w.version.Start++
		case "blind":
			w.blind = errors.New("no answer")
		case "forget":
			watch.Forget()
		}
		watch.Update(w.look(offline...))
	}
	return watch, w
}

func TestSelfFenceTimeout(t *testing.T) {
	t.Run("when it applies", func(t *testing.T) {
		for steps, want := range map[string]bool{
			"join refresh leave":                    true,
			"join refresh leave join refresh leave": true,
			"join refresh leave join leave":         true,
			"join refresh":                          false,
			"leave":                                 false, // it may be slow to boot
			"join refresh release leave":            false,
			"join refresh leave refresh":            false, // it has not really left, or another node has the lock
			"join refresh leave forget":             false,
		} {
			watch, w := watched(steps)
			_, holds := watch.AgentLock("b", ha.Epoch(w.stamps["b"]))
			require.Equal(t, want, holds, steps)
			_, holds = watch.AgentLock("b", ha.Epoch(w.stamps["b"]-60))
			require.False(t, holds, "the status is from an earlier LRM")
		}
	})

	t.Run("counts from the last change of the members", func(t *testing.T) {
		for steps, want := range map[string]ha.Seconds{
			"join refresh wait wait leave":         0, // a later refresh may have gone unseen
			"join refresh leave wait wait":         20,
			"join refresh leave wait blink wait":   10,
			"join refresh leave wait restart wait": 10,
			"join refresh leave wait forget wait":  10,
			"join refresh leave wait blind wait":   10,
			"join refresh blind leave wait wait":   0,
		} {
			watch, w := watched(steps)
			from, until := watch.StableInterval(w.now)
			require.Equal(t, want, until.Sub(from), steps)
		}
		watch, w := watched("join leave wait")
		require.True(t, watch.ConfirmStable(w.versionSample()))
		w.version.Changes += 2
		require.False(t, watch.ConfirmStable(w.versionSample()))
	})

	t.Run("how long it takes", func(t *testing.T) {
		c := configWith("totem {\n token: 1000\n}\n")
		for published, want := range map[ha.Timeouts]ha.Seconds{
			{}: 0, ha.FastTimeouts: 31, ha.DefaultTimeouts: 98, {Grace: 20, Client: 60, Device: 20}: 108, {Grace: 20, Client: 60, Device: 40}: 0,
		} {
			require.Equal(t, want, c.Plan("b", published).SelfFenceTime, published)
		}
		c.RecentHang = 22 * time.Second
		require.EqualValues(t, 44, c.Plan("b", ha.FastTimeouts).SelfFenceTime, "it may still have the timeouts for the old settings")
		require.EqualValues(t, 76, configWith("totem {\n token: 20000\n}\n").Plan("b", ha.FastTimeouts).SelfFenceTime, "it may have those for the new ones")
		c.Promises = false
		require.Zero(t, c.Plan("b", ha.DefaultTimeouts).SelfFenceTime)
	})

	t.Run("deleted node was still seen to leave", func(t *testing.T) {
		for steps, want := range map[string]bool{"join": true, "join leave": true, "leave": false, "join leave forget": false} {
			watch, w := watched(steps)
			for range 2 {
				look := w.look()
				delete(look.Members, "b")
				watch.Update(look)
			}
			require.Equal(t, want, watch.LeftAfter("b", ha.Epoch(w.now+1)), steps)
		}
	})
}

func TestWhoseManagerLockItIs(t *testing.T) {
	lostWith := func(steps, master string, written ha.Epoch, selfFenceTimeout ha.Seconds) bool {
		watch, _ := watched(steps)
		_, lost := watch.ManagerLock(&ha.ManagerStatus{MasterNode: master, Timestamp: written, Promise: selfFenceTimeout})
		return lost
	}
	require.True(t, lostWith("join refresh leave", "b", 1020, 25))
	require.False(t, lostWith("join refresh leave", "b", 1020, 0), "it has resigned")
	require.False(t, lostWith("join refresh leave", "c", 1020, 25), "the master is online")
	require.False(t, lostWith("join refresh leave", "b", 900, 25), "its lock had expired")
	require.False(t, lostWith("join refresh leave refresh", "b", 1020, 25), "it was replaced")

	watch, _ := watched("join refresh leave")
	lock, _ := watch.ManagerLock(&ha.ManagerStatus{MasterNode: "b"})
	require.EqualValues(t, 1010+ha.LockLifetime, lock.Expires, "from the last poll before the refresh")
}

func TestLimitsOnFencing(t *testing.T) {
	c := Config{FenceOptions: hacfg.DefaultFenceOptions()}
	fight := map[string]ha.FenceRecord{"b": {By: "a", Time: 100}, "a": {By: "b", Time: 400}}
	watch, w := watched("join leave")
	require.Empty(t, c.Inhibit("b", watch, nil, w.now))
	require.Contains(t, c.Inhibit("a", watch, nil, w.now), "this node")
	require.Contains(t, c.Inhibit("c", watch, nil, w.now), "not known to be offline")
	require.Contains(t, c.Inhibit("b", watch, fight, w.now), "fenced in turn")
	require.Empty(t, c.Inhibit("b", watch, map[string]ha.FenceRecord{"a": fight["a"], "b": {By: "a", Time: 500}}, w.now), "its first fence")
	w.now = w.now.Add(c.BootDelay)
	require.Empty(t, c.Inhibit("b", watch, fight, w.now))
	watch.Update(w.look("b", "c"))
	require.Empty(t, c.Inhibit("b", watch, nil, w.now))
	watch.Update(w.look("b", "c", "d"))
	require.Contains(t, c.Inhibit("b", watch, nil, w.now), "3 of 5")

	watch, w = watched("leave")
	require.Contains(t, c.Inhibit("b", watch, nil, w.now), "not seen it online")
	w.now = w.now.Add(c.BootDelay)
	require.Empty(t, c.Inhibit("b", watch, nil, w.now))
}
