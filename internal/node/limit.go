package node

import (
	"context"
	"time"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// limit is a context that ends at a time.
type limit struct {
	context.Context
	cancel context.CancelFunc // not called: calls of other goroutines may outlast a newer limit
}

// Limit makes the calls of the store fail from a time of Monotonic on, also those that hang then. 0: never.
func (n *Node) Limit(t ha.Epoch) {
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
