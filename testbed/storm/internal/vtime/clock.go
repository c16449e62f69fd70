package vtime

import (
	"context"
	"time"

	"pveha/internal/clock"
	"pveha/pmxcfsio"
)

// Clock is the clock of a process, for code that runs on real nodes.
type Clock struct {
	*Process
	// Wall and Up are the wall clock of the node, and the time since its start.
	Wall func() time.Time
	Up   func() time.Duration
	// Rate is the speed of both; 1 is correct.
	Rate float64
}

var (
	_ clock.Clock        = Clock{}
	_ pmxcfsio.Scheduler = Clock{}
)

// Now returns the wall clock.
func (c Clock) Now() time.Time { return c.Wall() }

// Boot returns the time since the start of the node.
func (c Clock) Boot() time.Duration { return c.Up() }

// Sleep waits for d. If ctx ends first, it returns the error of ctx.
func (c Clock) Sleep(ctx context.Context, d time.Duration) error {
	c.Wait(c.until(ctx, c.in(d)), func() bool { return ctx.Err() != nil })
	return ctx.Err()
}

// Await receives from ready. If ctx ends first, it returns the error of ctx.
func (c Clock) Await(ctx context.Context, ready <-chan struct{}) error {
	received := false
	c.Wait(c.until(ctx, Never), func() bool {
		select {
		case <-ready:
			received = true
			return true
		default:
			return ctx.Err() != nil
		}
	})
	if received {
		return nil
	}
	return ctx.Err()
}

// timerSlack is the minimum delay of a timer (that of Linux).
const timerSlack = 50 * time.Microsecond

// in returns the time at which a sleep of d by this clock ends.
func (c Clock) in(d time.Duration) time.Duration {
	return c.loop.now + time.Duration(float64(d)/c.Rate) + timerSlack
}

// until returns the earliest of a time and the deadlines of a context.
func (c Clock) until(ctx context.Context, at time.Duration) time.Duration {
	if limited, ok := ctx.(*limit); ok {
		return min(at, limited.end)
	}
	return at
}

// WithTimeout returns a context that ends after d. Only the methods of this clock can
// wait for it.
func (c Clock) WithTimeout(ctx context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	if cause == nil {
		cause = context.DeadlineExceeded
	}
	l := &limit{Context: ctx, loop: c.loop, end: c.in(d), cause: cause}
	if outer, ok := ctx.(*limit); ok && outer.end < l.end {
		l.end, l.cause = outer.end, outer.cause
	}
	return l, func() { l.cancelled = true }
}

// limit is a context with a deadline on the virtual clock.
type limit struct {
	context.Context
	loop      *Loop
	end       time.Duration
	cause     error
	cancelled bool
}

// Done must not be called, because the channel would never be closed.
func (l *limit) Done() <-chan struct{} {
	panic("a context of the virtual clock cannot be waited for by its channel")
}

// Err implements context.Context.
func (l *limit) Err() error {
	if err := l.Context.Err(); err != nil {
		return err
	}
	switch {
	case l.cancelled:
		return context.Canceled
	case l.loop.now >= l.end:
		return l.cause
	}
	return nil
}
