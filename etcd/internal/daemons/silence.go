package daemons

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/pve"
	"pveha/lrm/quiesce"
	"pveha/lrm/worker"
)

// stopper stops one service. It needs neither the store nor quorum.
type stopper interface {
	Shutdown(sid ha.SID, timeout string) error
	// Stopped returns nil if the service has stopped cleanly.
	Stopped(sid ha.SID) error
}

// silencer stops all services of the node instead of a reset, see package lrm/isolation.
type silencer struct {
	// workers kills the workers of the services. With flush, it then waits until the kernel has written
	// its cache.
	workers func(ctx context.Context, services []ha.SID, flush bool) ([]ha.SID, error)
	stopper func(sid ha.SID) (s stopper, done func())
}

var _ pve.Quiescer = silencer{}

// Killed always reports false, because the check for a clean stop already covers what a unit leaves
// behind.
func (silencer) Killed(ha.SID) bool { return false }

// stopPause is the time between two tries to stop a service, such as a mount that another still uses.
const stopPause = 100 * time.Millisecond

// Quiesce implements [pve.Quiescer].
func (s silencer) Quiesce(ctx context.Context, services []ha.SID) ([]ha.SID, error) {
	ended, err := s.workers(ctx, services, false)
	if err != nil {
		return ended, err
	}
	var mu sync.Mutex
	open := map[ha.SID]error{} // why a service is not stopped
	var stops supervise.Group
	for _, sid := range services {
		open[sid] = errors.New("systemd does not answer")
	}
	for _, sid := range services {
		stops.Go(supervise.Isolation, func() {
			s.stop(ctx, sid, func(why error) {
				mu.Lock()
				defer mu.Unlock()
				open[sid] = why
				if why != nil {
					ended = append(ended, sid)
				}
			})
		})
	}
	done := make(chan struct{})
	supervise.Go(supervise.Isolation, func() { stops.Wait(); close(done) })
	select {
	case <-done:
	case <-ctx.Done():
	}
	mu.Lock()
	defer mu.Unlock()
	found := slices.Compact(slices.Sorted(slices.Values(ended)))
	for _, sid := range services {
		if open[sid] != nil {
			return found, fmt.Errorf("%s has not stopped - %w", sid, open[sid])
		}
	}
	_, err = s.workers(ctx, services, true)
	return found, err
}

// stop tries until the service has stopped cleanly. It reports each time why not, and at last nil.
func (s silencer) stop(ctx context.Context, sid ha.SID, report func(why error)) {
	agent, done := s.stopper(sid)
	defer done()
	if err := agent.Stopped(sid); err != nil {
		report(err)
	}
	for ; ctx.Err() == nil; time.Sleep(stopPause) {
		err := agent.Shutdown(sid, "") // that also ends a start which waits
		if err == nil {
			err = agent.Stopped(sid)
		}
		report(err)
		if err == nil {
			return
		}
	}
}

// workersIn is [quiesce.Guests] for the workers of a directory. A unit has none of the other parts of a guest.
type workersIn string

func (workersIn) Killed(ha.SID) bool                                  { return false }
func (workersIn) Quit(ha.SID) error                                   { return nil }
func (workersIn) Recheck(ha.SID)                                      {}
func (workersIn) PreventReboot(context.Context, ha.SID) (bool, error) { return false, nil }

func (dir workersIn) HeldLocks(sid ha.SID) ([]string, error) {
	return []string{worker.LockFile(string(dir), sid)}, nil
}

func (dir workersIn) end(ctx context.Context, services []ha.SID, flush bool) ([]ha.SID, error) {
	s := quiesce.Quiescer{Guests: dir}
	if !flush {
		s.Sync = func() {}
	}
	return s.Quiesce(ctx, services)
}
