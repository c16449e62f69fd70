package pmxcfsio

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"
)

// Stamp returns the time of the lock's folder in seconds since 1970, or 0 if the lock is
// free. Every refresh changes it. It comes from the wall clock of the holder, so it does
// not tell how old the lock is. seen is when this process first saw that stamp, on the Boot
// clock: the refresh was not later.
//
// When a node dies, writes hang for 8 seconds or more. A caller that waits for one would
// see the node's last refresh that much too late. So from the first call on, the process
// also looks at this lock while one of its writes hangs.
func (l *Lock) Stamp(ctx context.Context) (stamp int64, seen time.Duration, err error) {
	if err := checkLock(l.path); err != nil {
		return 0, 0, err
	}
	if stamp, err = query(ctx, l.fs.mount, l.stamp); err != nil {
		return 0, 0, failure("look at", l.path, err)
	}
	return stamp, l.fs.stamps.note(l, stamp, l.fs.clock.Boot()), nil
}

func (l *Lock) stamp() (int64, error) {
	info, err := l.fs.mount.Fresh(l.path)
	if errors.Is(err, syscall.ENOENT) {
		return 0, nil
	}
	return info.ModTime, err
}

// stamps has the last stamp of each lock that this process looks at.
type stamps struct {
	mu     sync.Mutex
	byPath map[string]sighting
}

type sighting struct {
	lock  *Lock
	stamp int64
	first time.Duration // end of the first look that showed this stamp, on the Boot clock
}

// note records a look that has ended before now. It returns when the stamp was first seen.
func (s *stamps) note(l *Lock, stamp int64, now time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last, known := s.byPath[l.path]; known && last.stamp == stamp {
		return last.first
	}
	s.byPath[l.path] = sighting{l, stamp, now}
	return now
}

// locks returns the locks sorted by name, so that a simulation can be replayed.
func (s *stamps) locks() []*Lock {
	s.mu.Lock()
	defer s.mu.Unlock()
	var locks []*Lock
	for _, path := range slices.Sorted(maps.Keys(s.byPath)) {
		locks = append(locks, s.byPath[path].lock)
	}
	return locks
}

// hangingLookInterval is the time between two looks while a write hangs. A write that does
// not hang takes a millisecond, and causes none.
const hangingLookInterval = 500 * time.Millisecond

// watchStamps looks at the locks in the background until stop is called. It gives up if a
// look fails, so that it leaves at most one hanging call.
func (f *FS) watchStamps() (stop func()) {
	locks := f.stamps.locks()
	if len(locks) == 0 {
		return func() {}
	}
	scheduler, stopped := f.mount.scheduler, make(chan struct{})
	pause := func() (goOn bool) {
		ctx, cancel := scheduler.WithTimeout(context.Background(), hangingLookInterval, nil)
		defer cancel()
		return scheduler.Await(ctx, stopped) != nil
	}
	scheduler.Go(func() {
		for pause() {
			for _, l := range locks {
				if _, _, err := l.Stamp(context.Background()); err != nil {
					return
				}
			}
		}
	})
	return func() { close(stopped) }
}
