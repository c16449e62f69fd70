// Package clock provides the wall clock and the monotonic clock of a node.
package clock

import (
	"context"
	"time"

	"golang.org/x/sys/unix"
)

// Clock is a source of time. Tests and the simulator replace it.
type Clock interface {
	// Now is the wall clock, which may jump in both directions. Whole seconds of it are
	// written to the cluster file system.
	Now() time.Time
	// Boot is the time since a fixed moment, such as the start of the machine. It never
	// jumps, and it includes the time the machine was suspended, because locks expire
	// during that time too.
	Boot() time.Duration
	// Sleep waits. If ctx ends first, it returns the error of ctx.
	Sleep(ctx context.Context, d time.Duration) error
}

// System is the clock of the machine.
type System struct{}

var _ Clock = System{}

// Now is time.Now.
func (System) Now() time.Time { return time.Now() }

// Boot is the time since the machine was started, suspend included.
func (System) Boot() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		// Every Linux since 2.6.39 has this clock.
		panic("no clock of the time since the start: " + err.Error())
	}
	return time.Duration(ts.Nano())
}

// Sleep waits in real time.
func (System) Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
