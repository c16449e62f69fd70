package storage

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/internal/diskstate"
)

// guestOnStorage stands for the disks that one guest has on one storage.
type guestOnStorage struct {
	sid     ha.SID
	storage string
}

// diskWatches runs the tests of the guests' own disks. Each has its own goroutine, because a QEMU may not answer.
type diskWatches struct {
	watch  func(ctx context.Context, sid ha.SID, storage string, access diskstate.Access, report func(disk ha.Disk, known bool))
	active map[guestOnStorage]*diskWatch
}

type diskWatch struct {
	access  diskstate.Access
	cancel  context.CancelFunc
	finding atomic.Pointer[ha.Disk] // nil while nothing is known
}

func (w *diskWatch) report(disk ha.Disk, known bool) {
	if known {
		w.finding.Store(&disk)
	} else {
		w.finding.Store(nil)
	}
}

// set begins the wanted tests, and ends all others.
func (all diskWatches) set(ctx context.Context, wanted map[guestOnStorage]diskstate.Access) {
	for key, w := range all.active {
		if access, isWanted := wanted[key]; !isWanted || access != w.access {
			w.cancel()
			delete(all.active, key)
		}
	}
	for key, access := range wanted {
		if all.active[key] == nil {
			all.active[key] = all.start(ctx, key, access)
		}
	}
}

func (all diskWatches) start(ctx context.Context, key guestOnStorage, access diskstate.Access) *diskWatch {
	ctx, cancel := context.WithCancel(ctx)
	w := &diskWatch{access: access, cancel: cancel}
	supervise.Go(supervise.Storage, func() { all.watch(ctx, key.sid, key.storage, access, w.report) })
	return w
}

// diskFindings has the tests that have a result.
type diskFindings map[guestOnStorage]ha.Disk

func (all diskWatches) findings() diskFindings {
	found := diskFindings{}
	for key, w := range all.active {
		if disk := w.finding.Load(); disk != nil {
			found[key] = *disk
		}
	}
	return found
}

// guestEvidence is what the disks of all local guests show about one storage.
type guestEvidence int

const (
	noEvidence    guestEvidence = iota
	disksWork                   // at least one does, and none fails
	someDiskFails               // requests to it hang or end with errors
)

func (found diskFindings) evidence(storage string) guestEvidence {
	evidence := noEvidence
	for key, disk := range found {
		switch {
		case key.storage != storage:
		case disk.Fault != "":
			return someDiskFails
		default:
			evidence = disksWork
		}
	}
	return evidence
}

// onFailed returns the value for [ha.Conditions.Disks]. A disk that hangs on a storage whose probe succeeds is left
// out: the cause is then in the storage itself, as when Ceph is paused, and another node would be no better.
func (found diskFindings) onFailed(storages map[string]ha.Condition) map[ha.SID]ha.Disk {
	disks := map[ha.SID]ha.Disk{}
	byStorage := func(a, b guestOnStorage) int { return cmp.Compare(a.storage, b.storage) }
	for _, key := range slices.SortedFunc(maps.Keys(found), byStorage) {
		if storages[key.storage].Fault != "" && disks[key.sid].Fault == "" {
			disks[key.sid] = found[key]
		}
	}
	return disks
}
