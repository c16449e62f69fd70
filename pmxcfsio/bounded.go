package pmxcfsio

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// bounded calls a mount and returns to the caller when the mount hangs. The hanging
// call keeps its slot until the kernel ends it, so the slots limit how many hang.
type bounded struct {
	Mount
	scheduler   Scheduler
	slots       chan struct{}
	read, write time.Duration // limits of one call
	inline      bool          // make calls in the caller's goroutine, without limits
}

func newBounded(cfg Config) *bounded {
	return &bounded{
		Mount: cfg.Mount, scheduler: SchedulerOf(cfg.Clock), slots: newSemaphore(cfg.MaxHanging),
		read: cfg.ReadTimeout, write: cfg.WriteTimeout,
	}
}

// The stages of a call. The caller and the goroutine of the call compete for each change.
// It decides whether the call is made at all, and whether the caller gets the result.
const (
	waiting int32 = iota
	underWay
	answered
	abandoned
)

// bound runs do and returns its result, or ErrTimeout after the limit. In that case
// late, if not nil, gets the result when do returns.
func bound[T any](ctx context.Context, b *bounded, limit time.Duration, do func() (T, error), late func(T, error)) (T, error) {
	var none T
	if b.inline {
		return do()
	}
	if err := ctx.Err(); err != nil {
		return none, timeout(err)
	}
	limited, cancel := b.scheduler.WithTimeout(ctx, limit, nil)
	defer cancel()
	if b.scheduler.Await(limited, b.slots) != nil {
		return none, timeout(ctx.Err())
	}

	var state atomic.Int32
	var answer struct { // read by the caller once the call is answered
		value T
		err   error
	}
	done := make(chan struct{})
	b.scheduler.Go(func() {
		defer func() { b.slots <- struct{}{} }()
		if !state.CompareAndSwap(waiting, underWay) {
			return // the process was stopped before this began, and the caller has given up
		}
		value, err := do()
		answer.value, answer.err = value, err
		if state.CompareAndSwap(underWay, answered) {
			close(done)
		} else if late != nil {
			late(value, err)
		}
	})
	if b.scheduler.Await(limited, done) == nil {
		return answer.value, answer.err
	}
	err := timeout(ctx.Err())
	if state.CompareAndSwap(waiting, abandoned) {
		return none, err
	}
	if state.CompareAndSwap(underWay, abandoned) {
		err.begun = true
		return none, err
	}
	<-done // the result came just now
	return answer.value, answer.err
}

// timeout returns an ErrTimeout. why is the error of the caller's context if that ended
// first.
func timeout(why error) *timeoutError { return &timeoutError{why: why} }

type timeoutError struct {
	why   error
	begun bool // the call still hangs; otherwise it was never made
}

// stillRuns reports whether err is the timeout of a call that still hangs.
func stillRuns(err error) bool {
	var t *timeoutError
	return errors.As(err, &t) && t.begun
}

// neverBegan reports whether err is the timeout of a call that was never made.
func neverBegan(err error) bool {
	var t *timeoutError
	return errors.As(err, &t) && !t.begun
}

func (e *timeoutError) Error() string { return ErrTimeout.Error() }

func (e *timeoutError) Unwrap() []error {
	if e.why == nil {
		return []error{ErrTimeout}
	}
	return []error{ErrTimeout, e.why}
}

// do runs a call that changes something.
func (b *bounded) do(ctx context.Context, do func() error, late func(error)) error {
	var after func(struct{}, error)
	if late != nil {
		after = func(_ struct{}, err error) { late(err) }
	}
	_, err := bound(ctx, b, b.write, func() (struct{}, error) { return struct{}{}, do() }, after)
	return err
}

// Hanging returns how many calls of the mount are under way. Those that no caller waits
// for any more hang.
func (f *FS) Hanging() int { return cap(f.mount.slots) - len(f.mount.slots) }
