// Package store says what the daemons and ha-manager need of a cluster store: files, locks,
// members, quorum, changes, and the owner of a service. The comments are its guarantees, and
// envtest.RunFS tests them.
//
// All stores share the names of files and locks, the kinds of errors and the events of package
// pmxcfsio. [Pmxcfs] is the store of Proxmox VE. The one on etcd is in the module of that name.
package store

import (
	"context"
	"time"

	"pveha/pmxcfsio"
)

// Store is a cluster store as one process of one node uses it. Any goroutine may call it, and
// every call has a time limit.
//
// All nodes get all changes in one order. When a change or the refresh of a lock has succeeded,
// this node has every earlier change. Otherwise a read may be old. A node without quorum reads
// what it had, and changes nothing. A change that ends with ErrTimeout or ErrBusy may have
// been made.
type Store interface {
	Files
	Locks
	Membership
	Owners
	Figures
	// Watch reports changes until ctx ends. An event comes after its change can be read. Several
	// changes may give one event.
	Watch(ctx context.Context, cfg pmxcfsio.WatchConfig) Watcher
}

// Files are named from the root, as "ha/manager_status". A missing one is ErrAbsent, and no
// other failure is.
type Files interface {
	// Answers returns nil if files can be read, with or without quorum.
	Answers(ctx context.Context) error
	Read(ctx context.Context, name string) ([]byte, error)
	Exists(ctx context.Context, name string) (bool, error)
	// List returns the sorted names in a folder.
	List(ctx context.Context, name string) ([]string, error)
	// Write replaces a file as a whole. It takes up to MaxFileSize bytes.
	Write(ctx context.Context, name string, data []byte) error
	Remove(ctx context.Context, name string) error
	// Rename moves a file in one step.
	Rename(ctx context.Context, from, to string) error
	// Mkdir makes a folder. It is ErrExists if there is one.
	Mkdir(ctx context.Context, name string) error
}

// Locks are cluster-wide.
type Locks interface {
	// NodeLock returns the lock of this name. All that it returns for one name are the same lock.
	NodeLock(name string) Lock
	// Domain runs body while no other process of any node runs one for this name, see
	// [pmxcfsio.FS.Domain].
	Domain(ctx context.Context, name string, waiting func(msg string), body func(ctx context.Context) error) error
	// Under returns the store for the holder of a NodeLock. If the store can, it refuses each change
	// through it with ErrHeld unless this node holds the lock at that moment. pmxcfs cannot, so no proof
	// may rest on that.
	Under(lock string) Store
}

// Lock belongs to a node, and one process of the node uses it. No other node gets it from Take
// until LockLifetime after the holder began its last successful Take. [pmxcfsio.Lock] describes
// the methods.
type Lock interface {
	Take(ctx context.Context) error
	TakeOver(ctx context.Context) error
	Release(ctx context.Context) error
	Return(ctx context.Context) error
	Left() time.Duration
	HeldElsewhere() bool
	// Stamp is the holder's wall clock at its last refresh, and grows with each. It is 0 for a free lock.
	Stamp(ctx context.Context) (int64, error)
	Break(ctx context.Context, stamp int64) error
}

// Membership tells who is there. A node that the others see as offline has no quorum, or loses
// it within seconds, and a refresh that it begins then does not succeed. The file corosync.conf
// has the votes and the times, see hacfg.Corosync.
type Membership interface {
	Members(ctx context.Context) (pmxcfsio.Members, error)
	Quorate(ctx context.Context) (bool, error)
	// Versions counts changes. That of the members counts a return, however short.
	Versions(ctx context.Context) (pmxcfsio.Versions, error)
}

// Owners tells to which node each service belongs: to the one whose folder has its file. So Rename
// changes the owner. No change succeeds that gives a service a second one.
type Owners interface {
	// Guests returns the owners. Callers must not change them.
	Guests(ctx context.Context) (pmxcfsio.Guests, error)
}

// Figures are for the schedulers and for people. A store that is no [Publisher] may have none.
type Figures interface {
	// KV returns what a node has published under a key, or ErrAbsent.
	KV(ctx context.Context, node, key string) ([]byte, error)
	Usage(ctx context.Context) (map[string]pmxcfsio.UsageRow, error)
	GuestProperties(ctx context.Context, properties []string) (map[uint32]map[string]string, error)
	// LogError writes to the log of the cluster.
	LogError(ctx context.Context, tag, text string) error
}

// Publisher is what a store needs in addition if a join can roll its files back. Each node owns its
// values, so no join replaces them by older ones. They are read with [Figures.KV].
type Publisher interface {
	SetKV(ctx context.Context, key string, value []byte) error
}

// Watcher is described by [pmxcfsio.Watcher].
type Watcher interface {
	Events() <-chan []pmxcfsio.Event
	Close()
}
