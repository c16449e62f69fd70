// Package await is a test kit that waits for events from another goroutine, another
// process or the kernel.
//
// A test does not know how fast its machine is, or what else runs there. So it waits
// for the event itself, and fails only after a time that means that something hangs.
// Tests do not sleep until something should have happened, and do not assert how long
// something took: benchmarks measure that.
//
// It links package testing and belongs in tests.
package await

import (
	"context"
	"runtime"
	"testing"
	"time"
)

// Limit is how long a test waits for an event. The events of these tests come
// within milliseconds on an idle machine. go test itself gives up on a package
// after ten minutes, and would say less.
const Limit = 3 * time.Minute

// pause is how long True sleeps between two checks.
const pause = time.Millisecond

// Deadline returns the time at which a test that starts waiting now gives up. It is for
// connections.
func Deadline() time.Time { return time.Now().Add(Limit) }

// Context returns a context for a call that must return by itself. The context ends
// after Limit, and with the test.
func Context(t testing.TB) context.Context {
	t.Helper()
	// Cleanups may still use it, so it is not the test's own context.
	ctx, cancel := context.WithTimeout(context.Background(), Limit)
	t.Cleanup(cancel)
	return ctx
}

// True waits until the condition holds. The test fails if that takes longer than
// Limit; event says what it waited for.
func True(t testing.TB, event string, holds func() bool) {
	t.Helper()
	for end := Deadline(); !holds(); {
		if time.Now().After(end) {
			giveUp(t, event)
			return
		}
		time.Sleep(pause)
	}
}

// Receive returns the next value of a channel, or the zero value once the channel
// is closed. The test fails if that takes longer than Limit; event says what it
// waited for.
func Receive[T any](t testing.TB, event string, from <-chan T) T {
	t.Helper()
	late := time.NewTimer(Limit)
	defer late.Stop()
	select {
	case value := <-from:
		return value
	case <-late.C:
		giveUp(t, event)
		var none T
		return none
	}
}

// giveUp fails the test and prints the stack of every goroutine, because one of them
// hangs.
func giveUp(t testing.TB, event string) {
	t.Helper()
	stacks := make([]byte, 1<<20)
	t.Fatalf("not within %v: %s\n\n%s", Limit, event, stacks[:runtime.Stack(stacks, true)])
}
