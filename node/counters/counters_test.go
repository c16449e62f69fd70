package counters

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

func view(quorate, node3 bool) history.Event {
	nodes := map[string]history.Member{"node1": {Online: true}, "node2": {Online: true}, "node3": {Online: node3}}
	return history.Event{Kind: history.KindView, View: &history.View{Files: true, Quorate: quorate, Nodes: nodes}}
}

func TestRecoveryIsCountedOnceWhereItEnds(t *testing.T) {
	type entry = ha.ServiceStatus
	runs := func(node string) entry { return entry{State: ha.Started, Node: node, Running: true} }
	starts := func(node string) entry { return entry{State: ha.Started, Node: node} }
	fence, loss := entry{State: ha.Fence, Node: "node3"}, []history.Event{view(true, true), view(true, false)}
	for name, test := range map[string]struct {
		views   []history.Event
		steps   []entry // one every ten seconds
		counts  string  // the node
		seconds float64
	}{
		"step by step":            {loss, []entry{fence, {State: ha.Recovery, Node: "node3"}, starts("node1"), runs("node1")}, "node1", 40},
		"in one write":            {loss, []entry{starts("node1"), runs("node1")}, "node1", 20},
		"all in one poll":         {loss, []entry{runs("node2")}, "node2", 10},
		"after a failed start":    {loss, []entry{fence, starts("node1"), {State: ha.Relocate, Node: "node1", Target: "node2"}, starts("node2"), runs("node2")}, "node2", 50},
		"and restarted later":     {loss, []entry{fence, runs("node1"), starts("node1"), runs("node1")}, "node1", 20},
		"the loss was not seen":   {loss[1:], []entry{fence, runs("node1")}, "node1", 0},
		"seen without quorum":     {[]history.Event{view(true, true), view(false, false), view(true, false)}, []entry{fence, runs("node1")}, "node1", 0},
		"stopped, started later":  {loss, []entry{fence, {State: ha.RequestStop, Node: "node1"}, starts("node1"), runs("node1")}, "", 0},
		"in error, started later": {loss, []entry{fence, starts("node1"), {State: ha.Error, Node: "node1"}, runs("node1")}, "", 0},
		"moved before the loss":   {loss, []entry{{State: ha.Migrate, Node: "node3", Target: "node1"}, runs("node1")}, "", 0},
	} {
		for _, node := range []string{"node1", "node2"} {
			c := newCounter(node)
			for _, e := range test.views {
				c.count(e, time.Hour)
			}
			status := func(e entry) *ha.ManagerStatus {
				return &ha.ManagerStatus{
					NodeStatus:    map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeOnline, "node3": ha.NodeUnknown},
					ServiceStatus: map[ha.SID]*entry{"vm:1": &e},
				}
			}
			last := runs("node3")
			for i, step := range test.steps {
				for _, e := range history.Changes(status(last), status(step)) {
					c.count(e, time.Hour+time.Duration(i+1)*10*time.Second)
				}
				last = step
			}
			want := [2]float64{}
			if node == test.counts {
				want = [2]float64{1, test.seconds}
			}
			require.Equal(t, want, [2]float64{float64(c.Recoveries), c.RecoveryTimes.Sum}, "%s, on %s", name, node)
			require.Empty(t, c.lost, name)
		}
	}
}

func start(sid ha.SID, code ha.ExitCode, again bool) history.Event {
	return history.Event{Kind: history.KindAction, SID: sid, Action: &history.Action{Command: ha.Started, Code: code, Again: again}}
}

var fenced = history.Event{Kind: history.KindFence, Node: "node3", Fence: &history.Fence{Method: "lock"}}

func read(t *testing.T, dir string) *Counts {
	t.Helper()
	synctest.Wait()
	c, err := Read(dir, history.CRM)
	require.NoError(t, err)
	return c
}

func TestFileFollowsEventsAtOnceAndRoundsRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, want := t.TempDir(), NewCounts()
		tally := Open(dir, "node1/crm")
		require.Equal(t, want.Rounds, read(t, dir).Rounds)
		for range 5 {
			time.Sleep(10 * time.Second)
			tally.ObserveRound(time.Millisecond)
		}
		require.Zero(t, read(t, dir).Rounds.Sum, "idle rounds cost no write")
		time.Sleep(10 * time.Second)
		tally.ObserveRound(time.Minute)
		want.Rounds.Counts[0], want.Rounds.Counts[11], want.Rounds.Sum = 5, 1, 60.005
		require.Equal(t, want.Rounds, read(t, dir).Rounds)

		for _, kind := range history.Kinds {
			tally.Record(history.Event{Kind: kind})
		}
		for _, e := range []history.Event{
			fenced, fenced, start("vm:1", ha.ExitSuccess, false), start("vm:2", ha.ExitSuccess, true), start("vm:3", ha.ExitError, true),
			start("vm:4", ha.ExitTryAgain, true),
			{Kind: history.KindDecision, Reason: &history.Reason{Cause: history.CauseBalance}},
			{Kind: history.KindDecision, Reason: &history.Reason{Cause: history.CauseFound}},
		} {
			tally.Record(e)
		}
		time.Sleep(pause)
		want.Fences["node3"], want.Moves[history.CauseBalance] = map[string]uint64{"lock": 2}, 1
		want.Restarts["vm:2"], want.Restarts["vm:3"], want.FailedStarts["vm:3"] = 1, 1, 1
		require.Equal(t, want, read(t, dir))

		for i := range 3 * maxGuests {
			tally.Record(start(ha.SID(fmt.Sprint("vm:", 999_000_000+i)), ha.ExitError, true))
		}
		time.Sleep(pause)
		require.Len(t, read(t, dir).Restarts, maxGuests)
		tally.Close()
		require.Nil(t, read(t, dir))
	})
}

func TestFailedWriteLeavesNoOldCountsAndLosesNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		tally := Open(dir, "node1/crm")
		defer tally.Close()
		require.NotNil(t, read(t, dir))
		tmp := tally.file + ".tmp"
		require.NoError(t, os.MkdirAll(filepath.Join(tmp, "in the way"), 0o755))
		tally.Record(fenced)
		time.Sleep(pause)
		require.Nil(t, read(t, dir))

		require.NoError(t, os.RemoveAll(tmp))
		require.NoError(t, syscall.Mkfifo(tmp, 0o644))
		time.Sleep(roundsEvery)
		tally.ObserveRound(0)
		require.Equal(t, uint64(1), read(t, dir).Fences["node3"]["lock"])
	})
}

func TestDamagedFileIsNamed(t *testing.T) {
	dir := t.TempDir()
	for _, text := range []string{"", "{", "{}", `{"rounds":{"bounds":[1,1],"counts":[0,0,0]},"recovery_times":{"counts":[0]}}`} {
		require.NoError(t, os.WriteFile(fileOf(dir, history.LRM), []byte(text), 0o644))
		_, err := Read(dir, history.LRM)
		require.ErrorContains(t, err, "pve-ha-lrm.counts: ", text)
	}
}

// What a round costs, and the write that an idle daemon makes once a minute.
func BenchmarkIdle(b *testing.B) {
	t := &Counters{file: fileOf(b.TempDir(), history.CRM), start: time.Now(), counter: newCounter("node1")}
	b.Run("round", func(b *testing.B) {
		for b.Loop() {
			t.ObserveRound(time.Millisecond)
		}
	})
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			t.write()
		}
	})
}

func TestCountsOfARemovedServiceAreDropped(t *testing.T) {
	c := newCounter("node1")
	for _, sid := range []ha.SID{"vm:100", "vm:101"} {
		c.count(history.Event{Kind: history.KindAction, SID: sid, Action: &history.Action{Command: ha.Started, Again: true, Code: ha.ExitError}}, 0)
	}
	removal := &history.ServiceChange{From: history.Entry{State: ha.Started, Node: "node1"}}
	require.True(t, c.count(history.Event{Kind: history.KindService, SID: "vm:100", ServiceChange: removal}, 0))
	require.Equal(t, map[ha.SID]uint64{"vm:101": 1}, c.Restarts)
	require.Equal(t, map[ha.SID]uint64{"vm:101": 1}, c.FailedStarts)
}

func TestCountsAreStaleWithoutRounds(t *testing.T) {
	dir := t.TempDir()
	require.False(t, AreStale(dir, history.CRM), "a daemon without counts may work")
	file := fileOf(dir, history.CRM)
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	for age, isStale := range map[time.Duration]bool{roundsEvery: false, 2 * roundsEvery: true} {
		written := time.Now().Add(-age)
		require.NoError(t, os.Chtimes(file, written, written))
		require.Equal(t, isStale, AreStale(dir, history.CRM), age)
	}
}
