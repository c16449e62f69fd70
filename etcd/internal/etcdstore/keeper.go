package etcdstore

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pveha/internal/ha"
)

// Every heartbeat and lock refresh creates a revision, which etcd keeps until it is compacted. Once
// the database reaches its quota, etcd refuses all writes until a client has freed space and
// cleared the alarm. No lock can be refreshed meanwhile, so the watchdogs would reset every node.

const (
	// history is the minimum time for which a revision is kept. The maximum is twice as long.
	history = time.Minute
	// reclaimPause is the interval between attempts to free space, and reclaimLimit is the timeout for each
	// step.
	reclaimPause = 3 * time.Second
	reclaimLimit = 3 * time.Second
	// reclaimTurn is how long a node delays freeing space for each online node that precedes it.
	reclaimTurn = 2 * time.Second
)

// keeper keeps the database small.
type keeper struct {
	s    *shared
	logf func(level ha.Level, format string, args ...any)

	mark     int64         // the revision up to which the next compaction goes
	marked   time.Duration // when mark was the newest revision, on the boot clock
	full     time.Duration // when the database was last found full
	nextRoom time.Duration
}

// compact drops old revisions if that is due. etcd reuses their pages.
func (k *keeper) compact(ctx context.Context) {
	now := k.s.cfg.Clock.Boot()
	if k.mark != 0 && now-k.marked < history {
		return
	}
	if k.mark != 0 {
		err := k.s.call(ctx, func(ctx context.Context, client *clientv3.Client) error { return compactTo(ctx, client, k.mark) })
		if err != nil {
			k.logf(ha.LevelWarning, "cannot compact the database - %v", err)
		}
	}
	k.s.mu.Lock()
	defer k.s.mu.Unlock()
	k.mark, k.marked = k.s.replica.head(), now
}

// compactTo compacts the database up to a revision. It is not an error if another client has
// already done so, or if the revision no longer exists after a restore.
func compactTo(ctx context.Context, client *clientv3.Client, revision int64, options ...clientv3.CompactOption) error {
	_, err := client.Compact(ctx, revision, options...)
	if errors.Is(err, rpctypes.ErrCompacted) || errors.Is(err, rpctypes.ErrFutureRev) {
		return nil
	}
	return err
}

// freeSpace drops all old revisions, shrinks the file of each member that answers, and clears the alarm. No
// lock can be taken in a full database. The nodes therefore start at staggered times, so that the first
// has usually finished before the next begins.
func (k *keeper) freeSpace(ctx context.Context, turn int) {
	clock := k.s.cfg.Clock
	now := clock.Boot()
	if now-k.full > reclaimPause+maxGap { // the database has newly become full
		k.nextRoom = now + time.Duration(turn)*reclaimTurn
	}
	k.full = now
	if now < k.nextRoom {
		return
	}
	defer func() { k.full, k.nextRoom = clock.Boot(), clock.Boot()+reclaimPause }()
	err := k.s.call(ctx, func(ctx context.Context, client *clientv3.Client) error {
		last, err := client.Get(ctx, k.s.cfg.Prefix+headKey)
		if err != nil {
			return err
		}
		return compactTo(ctx, client, last.Header.Revision, clientv3.WithCompactPhysical())
	})
	if err == nil {
		k.defragment(ctx)
		err = k.s.call(ctx, disarm)
	}
	if err != nil {
		k.logf(ha.LevelErr, "the database of etcd is full, and no space can be freed - %v", err)
		return
	}
	k.logf(ha.LevelWarning, "the database of etcd was full: dropped its history and cleared the alarm")
}

// defragment defragments the members one at a time, because a member blocks while it is
// defragmented. Errors are ignored: a member that is still too large raises the alarm again.
func (k *keeper) defragment(ctx context.Context) {
	for _, endpoint := range k.s.cfg.Endpoints() {
		if client, err := k.s.dial(endpoint); err == nil {
			shrink(ctx, client, endpoint)
			_ = client.Close()
		}
	}
}

// shrink defragments one member. It gives up quickly if the member is down.
func shrink(ctx context.Context, client *clientv3.Client, endpoint string) {
	ctx, cancel := context.WithTimeout(ctx, reclaimLimit)
	defer cancel()
	asking, stop := context.WithTimeout(ctx, reclaimLimit/3)
	defer stop()
	if _, err := client.Status(asking, endpoint); err == nil {
		_, _ = client.Defragment(ctx, endpoint)
	}
}

// disarm clears the alarms about space, and leaves those about corruption.
func disarm(ctx context.Context, client *clientv3.Client) error {
	raised, err := client.AlarmList(ctx)
	if err != nil {
		return err
	}
	for _, alarm := range raised.Alarms {
		if alarm.Alarm == etcdserverpb.AlarmType_NOSPACE {
			if _, err := client.AlarmDisarm(ctx, (*clientv3.AlarmMember)(alarm)); err != nil {
				return err
			}
		}
	}
	return nil
}
