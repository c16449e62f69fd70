package node

import (
	"context"

	"pveha/internal/store"
	"pveha/pmxcfsio"
)

// Pmxcfs is the cluster file system of Proxmox VE as a [store.Store].
type Pmxcfs struct{ *pmxcfsio.FS }

var (
	_ store.Store     = Pmxcfs{}
	_ store.Publisher = Pmxcfs{}
)

// NodeLock implements [store.Locks].
func (p Pmxcfs) NodeLock(name string) store.Lock { return p.FS.NodeLock(name) }

// Under returns the same store: pmxcfs has no conditional writes.
func (p Pmxcfs) Under(string) store.Store { return p }

// Watch implements [store.Store].
func (p Pmxcfs) Watch(ctx context.Context, cfg store.WatchConfig) store.Watcher {
	return p.FS.Watch(ctx, cfg)
}
