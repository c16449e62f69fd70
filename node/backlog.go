package node

import (
	"context"
	"slices"
	"sync"

	"pveha/internal/store"
	"pveha/internal/supervise"
)

// backlog passes changes from the watch to the history's observer, so that the watch never waits for it. It holds each
// distinct event once, which limits its size.
type backlog struct {
	added chan struct{}

	mu     sync.Mutex
	events []store.Event
	woken  bool
}

func newBacklog() *backlog { return &backlog{added: make(chan struct{}, 1)} }

// add takes the arguments of [observer.observe].
func (b *backlog) add(batch []store.Event, woken bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range batch {
		if !slices.Contains(b.events, e) {
			b.events = append(b.events, e)
		}
	}
	b.woken = b.woken || woken
	select {
	case b.added <- struct{}{}:
	default:
	}
}

func (b *backlog) take() (batch []store.Event, woken bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	batch, woken = b.events, b.woken
	b.events, b.woken = nil, false
	return batch, woken
}

// deliver runs until the context ends.
func (b *backlog) deliver(ctx context.Context, to *observer) {
	for {
		select {
		case <-b.added:
			supervise.Step(supervise.Changes, func() { to.observe(b.take()) })
		case <-ctx.Done():
			return
		}
	}
}
