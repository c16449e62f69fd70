package nodes

import (
	"context"
	"math"
	"regexp"
	"runtime"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/node"
	"pveha/testbed/cfsemu"
	"pveha/testbed/kit/await"
)

// Run runs the watch of an environment until the test ends. The test fails if the watch
// leaves a goroutine behind.
func Run(t testing.TB, run func(context.Context)) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var loop sync.WaitGroup
	loop.Go(func() { run(ctx) })
	t.Cleanup(func() {
		cancel()
		loop.Wait()
		// A goroutine that has reported its end is still listed until it has returned.
		await.True(t, "no goroutine of the watch is left", func() bool {
			stacks := make([]byte, 1<<20)
			return !watchFrame.Match(stacks[:runtime.Stack(stacks, true)])
		})
	})
}

// watchFrame matches the stack of a goroutine that belongs to a watch.
var watchFrame = regexp.MustCompile(`node\.\(\*Node\)|linkwatch\.\(\*Watch\)|pmxcfsio\.\(\*Watcher\)`)

// Wakes observes what wakes a daemon.
type Wakes struct {
	waker     *node.Waker
	pollCount func() int // returns how often the watch has checked for changes so far
}

// Wakes returns an observer for the daemon of a node with this waker.
func (w *World) Wakes(name string, waker *node.Waker) Wakes {
	w.t.Helper()
	// This fault changes nothing, because no answer is that long. It only counts
	// requests, and the watch makes one in every check.
	id, err := w.Cluster.Inject(cfsemu.Fault{
		Node: name, Op: cfsemu.OpIPC, Path: "get_fs_version", Kind: cfsemu.FaultTruncate, Bytes: math.MaxInt64,
	})
	require.NoError(w.t, err)
	return Wakes{waker, func() int { return w.Cluster.Hits(id) }}
}

// Settle calls something until it wakes the daemon; then the watch is running.
func (w Wakes) Settle(t testing.TB, something func()) {
	t.Helper()
	await.True(t, "the watch works", func() bool {
		something()
		return w.waker.Begin()
	})
	w.Quiet(t)
}

// enough is how many checks it can take until an earlier event has woken the daemon:
// one check may be in progress, the next one finds the event, and after one more the
// daemon is awake.
const enough = 4

// Quiet waits until nothing wakes the daemon any more.
func (w Wakes) Quiet(t testing.TB) {
	t.Helper()
	since := w.pollCount()
	await.True(t, "nothing wakes the daemon any more", func() bool {
		if w.waker.Begin() {
			since = w.pollCount()
		}
		return w.pollCount() >= since+enough
	})
}

// RequireQuiet fails the test if an event so far wakes the daemon.
func (w Wakes) RequireQuiet(t testing.TB, what string) {
	t.Helper()
	since := w.pollCount()
	await.True(t, "the watch has looked", func() bool {
		require.False(t, w.waker.Begin(), what)
		return w.pollCount() >= since+enough
	})
}

// RequireWoken waits until the daemon is woken.
func (w Wakes) RequireWoken(t testing.TB, what string) {
	t.Helper()
	await.True(t, what, func() bool { return w.waker.Begin() })
}
