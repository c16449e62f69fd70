package supervise

import (
	"context"
	"sync"
	"time"
)

// Go replaces the go statement. It does not run f if the part is switched off.
func Go(p Part, f func()) { go run(p, f) }

// AfterFunc replaces [time.AfterFunc].
func AfterFunc(p Part, d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() { runCallback(p, f) })
}

// OnDone replaces [context.AfterFunc].
func OnDone(ctx context.Context, p Part, f func()) (stop func() bool) {
	return context.AfterFunc(ctx, func() { runCallback(p, f) })
}

func run(p Part, f func()) {
	if !IsOff(p) {
		runCallback(p, f)
	}
}

// runCallback runs f even if the part is switched off, because callbacks release what the part holds.
func runCallback(p Part, f func()) {
	s := current.Load()
	if s != nil && p.Class() == Optional {
		defer s.contain(p)
	}
	if s != nil && p.Class() == Essential {
		injectFault(p.String())
	}
	f()
}

// Group replaces [sync.WaitGroup]. The zero value is ready for use.
type Group struct {
	essential, others sync.WaitGroup
}

// Go is like the function [Go], and adds the goroutine to the group.
func (g *Group) Go(p Part, f func()) {
	members := &g.essential
	if p.Class() != Essential && current.Load() != nil {
		members = &g.others
	}
	members.Add(1)
	go func() {
		run(p, f)
		members.Done() // not deferred, so that no waiter continues while a panic ends the process
	}()
}

// Wait waits for the goroutines of the group. It gives up on those that are not essential after a few seconds.
func (g *Group) Wait() {
	g.essential.Wait()
	awaitGroup(&g.others)
}

func awaitGroup(members *sync.WaitGroup) {
	done := make(chan struct{})
	go func() {
		members.Wait()
		close(done)
	}()
	Await(done)
}

// The wait for a part is counted in ticks, so that a pause of the whole process uses up only one of them.
const (
	tick          = 250 * time.Millisecond
	patienceTicks = 12
)

// Await waits a few seconds at most until done is closed, and reports whether it was.
func Await(done <-chan struct{}) bool {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for range patienceTicks {
		select {
		case <-done:
			return true
		case <-ticker.C:
		}
	}
	return false
}
