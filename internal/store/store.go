// Package store defines the interface between the cluster store and the daemons and ha-manager: files, locks,
// membership, quorum, change events and the ownership of services. The comments state the guarantees that every
// implementation must give, and contract.RunFS tests them.
//
// The package also has the file names, lock names, limits, errors and events that all stores share. node.Pmxcfs is
// the store of Proxmox VE, and the etcd module has the other implementation.
package store

import (
	"context"
	"time"
)

// Store is one process's client of the cluster store. It is safe for concurrent use, and every call has a timeout.
//
// All nodes receive all changes in the same order. After a successful write or lock refresh, this node has every
// earlier change. At other times a read may be stale. A node without quorum can read its last state but cannot
// write. A write that fails with ErrTimeout or ErrBusy may still have taken effect.
type Store interface {
	Files
	Locks
	Membership
	Owners
	Figures
	// Watch reports changes until ctx is done. An event is delivered only after its change can be read. Several
	// changes may be coalesced into one event.
	Watch(ctx context.Context, cfg WatchConfig) Watcher
}

// Files gives access to the cluster files. Names are relative to the root, such as "ha/manager_status". ErrAbsent
// is returned for a missing file, and for no other failure.
type Files interface {
	// Answers returns nil if files can be read, with or without quorum.
	Answers(ctx context.Context) error
	Read(ctx context.Context, name string) ([]byte, error)
	Exists(ctx context.Context, name string) (bool, error)
	// List returns the sorted names in a directory.
	List(ctx context.Context, name string) ([]string, error)
	// Write replaces a file as a whole. It takes up to MaxFileSize bytes.
	Write(ctx context.Context, name string, data []byte) error
	Remove(ctx context.Context, name string) error
	// Rename moves a file atomically.
	Rename(ctx context.Context, from, to string) error
	// Mkdir creates a directory, or returns ErrExists.
	Mkdir(ctx context.Context, name string) error
}

// Locks are cluster-wide.
type Locks interface {
	// NodeLock returns the lock with this name. All results for one name refer to the same lock.
	NodeLock(name string) Lock
	// Domain runs body under a cluster-wide mutex with this name. It tries for [DomainWait], and passes a message
	// to waiting about once a second. The context of body ends after [DomainHold].
	Domain(ctx context.Context, name string, waiting func(msg string), body func(ctx context.Context) error) error
	// TryDomain is Domain without the wait. Repeated calls get a lock whose holder has died.
	TryDomain(ctx context.Context, name string, body func(ctx context.Context) error) error
	// Under returns a view of the store for the holder of a NodeLock. If the store supports conditional writes,
	// each write through the view fails with ErrHeld unless this node holds the lock at that moment. pmxcfs does
	// not support them, so no safety argument may depend on this.
	Under(lock string) Store
}

// Lock is a lease that a node holds and one of its processes uses. Fencing relies on this guarantee: unless the
// lock is released, Take fails on all other nodes until LockLifetime after the holder began its last successful
// Take.
type Lock interface {
	// Take takes or refreshes the lock. ErrHeld means that another node holds it. After any other error this
	// process may still hold it, and the next try may succeed.
	Take(ctx context.Context) error
	// TakeOver takes the lock from another node, unless that is seen to refresh it. The caller must know that the
	// other node does not need it any more.
	TakeOver(ctx context.Context) error
	// Release gives the lock back. It returns ErrHeld if this process does not hold it.
	Release(ctx context.Context) error
	// Return gives the lock back if this node holds it, even if another process took it.
	Return(ctx context.Context) error
	// Left returns how long no other node can take the lock. It is zero if this process does not hold it.
	Left() time.Duration
	// HeldElsewhere reports whether the last Take found that another node refreshes the lock.
	HeldElsewhere() bool
	// Stamp returns the holder's wall clock at its last refresh, or 0 for a free lock. It increases with each
	// refresh.
	Stamp(ctx context.Context) (int64, error)
	// Break frees the lock of another node, unless that has refreshed it since it had this stamp. The caller must
	// know that the holder is dead, and must have refreshed a lock of its own since it learned that.
	Break(ctx context.Context, stamp int64) error
}

// Membership reports which nodes are online. A node that the others see as offline has no quorum or loses it within
// seconds, and a lock refresh that it begins then fails. The file corosync.conf describes the votes and the
// timeouts, see hacfg.Corosync.
type Membership interface {
	Members(ctx context.Context) (Members, error)
	Quorate(ctx context.Context) (bool, error)
	// Versions returns change counters. The membership counter increases whenever a node rejoins, however briefly.
	Versions(ctx context.Context) (Versions, error)
}

// Owners reports which node owns each service. The owner is the node whose directory has the service's file, so
// Rename transfers ownership. A write that would give a service a second owner fails.
type Owners interface {
	// Guests returns the owners. Callers must not change them.
	Guests(ctx context.Context) (Guests, error)
}

// Figures has statistics for the schedulers and information for the administrator. A store that is not a
// [Publisher] may have none.
type Figures interface {
	// KV returns what a node has published under a key, or ErrAbsent.
	KV(ctx context.Context, node, key string) ([]byte, error)
	Usage(ctx context.Context) (map[string]UsageRow, error)
	GuestProperties(ctx context.Context, properties []string) (map[uint32]map[string]string, error)
	// LogError writes to the log of the cluster.
	LogError(ctx context.Context, tag, text string) error
}

// Publisher must be implemented by a store whose files can be rolled back by a join. Each node owns the values that
// it publishes, so a join never replaces them with older ones. They are read with [Figures.KV].
type Publisher interface {
	SetKV(ctx context.Context, key string, value []byte) error
}

// Watcher reports changes of the membership, the guests, and the files of the HA stack.
type Watcher interface {
	// Events delivers all events since the last receive, without duplicates. The channel is closed at the end.
	Events() <-chan []Event
	// Close ends the watcher and waits until it has ended.
	Close()
}
