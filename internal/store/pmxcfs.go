package store

import (
	"context"

	"pveha/pmxcfsio"
)

// Pmxcfs is the cluster file system of Proxmox VE as a [Store].
type Pmxcfs struct{ *pmxcfsio.FS }

var (
	_ Store     = Pmxcfs{}
	_ Publisher = Pmxcfs{}
)

// NodeLock implements [Locks].
func (p Pmxcfs) NodeLock(name string) Lock { return p.FS.NodeLock(name) }

// Under returns the same store: pmxcfs has no conditional writes.
func (p Pmxcfs) Under(string) Store { return p }

// Watch implements [Store].
func (p Pmxcfs) Watch(ctx context.Context, cfg pmxcfsio.WatchConfig) Watcher {
	return p.FS.Watch(ctx, cfg)
}
