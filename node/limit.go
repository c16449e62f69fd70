package node

import (
	"context"
	"time"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// limit is a context with a deadline.
type limit struct {
	context.Context
	cancel context.CancelFunc // never called, because other goroutines may still use a replaced limit
}

// Limit sets a deadline, on the Monotonic clock, for calls to the store that use [Node.Context]. A call that hangs
// fails at that time. Zero removes the deadline.
func (n *Node) Limit(t ha.Instant) {
	if t == 0 {
		n.limit.Store(nil)
		return
	}
	l := &limit{}
	l.Context, l.cancel = pmxcfsio.SchedulerOf(n.clock).WithTimeout(n.ctx, time.Duration(t)*time.Second-n.clock.Boot(), nil)
	n.limit.Store(l)
}

// Context is for calls that may take long. It ends when the environment is closed, or at the limit.
func (n *Node) Context() context.Context {
	if l := n.limit.Load(); l != nil {
		return l.Context
	}
	return n.ctx
}

// Lifetime is for work that continues beside the rounds. It ends only when the environment is closed.
func (n *Node) Lifetime() context.Context { return n.ctx }
