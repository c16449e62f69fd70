package pmxcfsio

import (
	"context"
	"time"

	"pveha/internal/clock"
	"pveha/internal/supervise"
)

// Scheduler starts goroutines and timers. If the [clock.Clock] of a [Config] has these
// methods too, they replace those of Go. So a simulation with its own time runs the same
// code as a node.
type Scheduler interface {
	// Go runs f in a new goroutine.
	Go(f func())
	// WithTimeout is [context.WithTimeoutCause].
	WithTimeout(ctx context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc)
	// Await receives from ready, or returns the error of ctx if that ends first.
	Await(ctx context.Context, ready <-chan struct{}) error
}

// SchedulerOf returns the scheduler that belongs to a clock.
func SchedulerOf(c clock.Clock) Scheduler {
	if s, ok := c.(Scheduler); ok {
		return s
	}
	return goroutines{}
}

// goroutines is the Scheduler of a real machine.
type goroutines struct{}

func (goroutines) Go(f func()) { supervise.Go(supervise.Store, f) }

func (goroutines) WithTimeout(ctx context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, d, cause)
}

func (goroutines) Await(ctx context.Context, ready <-chan struct{}) error {
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// newSemaphore returns a semaphore with n slots: receive to take one, send to give it back.
func newSemaphore(n int) chan struct{} {
	slots := make(chan struct{}, n)
	for range n {
		slots <- struct{}{}
	}
	return slots
}
