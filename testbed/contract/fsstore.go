package contract

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

// storeOf returns the store of a node, in a world that has [WholeStore].
func storeOf(w FSWorld, node int) store.Store {
	f, _ := w.FS(w.Nodes()[node]).(storeFS)
	return f.Store
}

func storeLock(w FSWorld, node int) store.Lock { return storeOf(w, node).NodeLock(w.Names().Locks[0]) }

// reports repeats a change until a watcher of the last node reports it. One that polls takes its first
// look some time after it has begun.
func reports(t testing.TB, w FSWorld, want store.Event, change func(try int)) {
	t.Helper()
	const tries, pause = 1000, 20 * time.Millisecond
	watcher := storeOf(w, len(w.Nodes())-1).Watch(t.Context(), store.WatchConfig{})
	defer watcher.Close()
	for try := range tries {
		change(try)
		w.Advance(1)
		select {
		case events := <-watcher.Events():
			if slices.Contains(events, want) {
				return
			}
		case <-time.After(pause):
		}
	}
	require.Fail(t, "a change was not reported", "%v", want)
}

var storeClauses = []FSClause{
	{Name: "a stamp grows with each refresh, and only the last one breaks the lock", Needs: []Condition{WholeStore}, Check: func(t testing.TB, w FSWorld) {
		holder, other := storeLock(w, 0), storeLock(w, 1)
		stamp := func() int64 {
			s, err := other.Stamp(bg)
			require.NoError(t, err)
			return s
		}
		require.Zero(t, stamp())
		takes(t, holder, "it is free")
		w.Advance(1)
		first := stamp()
		takes(t, holder, "its holder refreshes it")
		w.Advance(1)
		require.Greater(t, stamp(), first)
		require.ErrorIs(t, other.Break(bg, first), store.ErrHeld)
		require.NoError(t, other.Break(bg, stamp()))
		w.Advance(1)
		refused(t, holder, "it is the other's now")
		require.Zero(t, holder.Left())
		require.Positive(t, other.Left())
	}},
	{Name: "the holder of a lock writes under it", Needs: []Condition{WholeStore}, Check: func(t testing.TB, w FSWorld) {
		takes(t, storeLock(w, 0), "it is free")
		require.NoError(t, storeOf(w, 0).Under(w.Names().Locks[0]).Write(bg, w.Names().File, content(1)))
		requireEverywhere(t, w, w.Names().File, content(1))
	}},
	{Name: "a short absence is counted", Needs: []Condition{Counters, CutOff}, Check: func(t testing.TB, w FSWorld) {
		n, before := w.Nodes(), versions(t, w)
		setFS(t, w, CutOff, n[0])
		settles(t, w, func() bool { return !sees(t, w, 1, 0) }, "it is cut off")
		restoreFS(t, w, CutOff, n[0])
		settles(t, w, func() bool { return sees(t, w, 1, 0) }, "it is connected")
		require.Greater(t, versions(t, w)[n[1]].Members, before[n[1]].Members)
	}},
	{Name: "a changed file and a new owner are reported", Needs: []Condition{WholeStore}, Check: func(t testing.TB, w FSWorld) {
		n, names := w.Nodes(), w.Names()
		reports(t, w, store.Event{Change: store.FileChanged, File: names.Counted}, func(i int) {
			require.NoError(t, w.FS(n[0]).Write(bg, names.Counted, content(i%9)))
		})
		reports(t, w, store.Event{Change: store.GuestsChanged}, func(i int) {
			require.NoError(t, w.FS(n[0]).MoveGuest(bg, store.GuestQemu, names.Guest, n[i%2], n[1-i%2]))
		})
	}},
}
