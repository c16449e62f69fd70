package contract

import (
	"context"

	"pveha/internal/store"
	"pveha/node"
	"pveha/pmxcfsio"
)

// FSWorld is a cluster whose cluster file system is tested, as the processes of its
// nodes see it. It runs no daemons.
//
// At the start of a clause the world has three nodes or more. All are on, connected,
// and have a working file system. Everything named in [FSNames] is in the state
// described there.
type FSWorld interface {
	// Nodes returns the names of the nodes, sorted.
	Nodes() []string
	// FS returns the file system as a process of the node uses it. It is the same in
	// every call.
	FS(node string) FS
	// Names returns the names that the suite may use.
	Names() FSNames
	// Advance advances the time on all nodes by some seconds.
	Advance(seconds int64)
	// Slack returns by how many seconds a world in real time may be late. It is zero
	// for simulated time.
	Slack() int64
	// Set puts a node into a condition, or ends it. If the world does not support the
	// condition, the error is errors.ErrUnsupported.
	Set(c Condition, node string, on bool) error
	// Lacks returns the conditions and the methods of FS that the world does not
	// support, with the reason. The suite skips the clauses that need them, after
	// checking that this is true.
	Lacks() map[Condition]string
}

// FS is a cluster file system as one process uses it. [StoreFS] converts a store.Store,
// whose comments describe the methods. If a world does not support a method, it returns
// errors.ErrUnsupported.
type FS interface {
	Lock(name string) FSLock
	Domain(ctx context.Context, name string, waiting func(string), body func(context.Context) error) error
	TryDomain(ctx context.Context, name string, body func(context.Context) error) error
	Read(ctx context.Context, name string) ([]byte, error)
	Write(ctx context.Context, name string, data []byte) error
	Remove(ctx context.Context, name string) error
	List(ctx context.Context, name string) ([]string, error)
	MoveGuest(ctx context.Context, t store.GuestType, id uint32, from, to string) error
	Quorate(ctx context.Context) (bool, error)
	Members(ctx context.Context) (store.Members, error)
	Guests(ctx context.Context) (store.Guests, error)
	Versions(ctx context.Context) (store.Versions, error)
}

// FSLock is a lock as one process uses it.
type FSLock interface {
	Take(ctx context.Context) error
	Release(ctx context.Context) error
}

// RealFS returns the client of pmxcfs under test.
func RealFS(f *pmxcfsio.FS) FS { return StoreFS(node.Pmxcfs{FS: f}) }

// StoreFS returns any store under test.
func StoreFS(s store.Store) FS { return storeFS{s} }

type storeFS struct{ store.Store }

func (f storeFS) Lock(name string) FSLock { return f.NodeLock(name) }

func (f storeFS) MoveGuest(ctx context.Context, t store.GuestType, id uint32, from, to string) error {
	return f.Rename(ctx, store.GuestFile(from, t, id), store.GuestFile(to, t, id))
}

// FSNames are the names that the suite uses.
type FSNames struct {
	// Locks are two different free locks. Every node can release the first one.
	Locks [2]string
	// Domain is a free domain lock.
	Domain string
	// File does not exist, but its directory does. It must accept status files.
	File string
	// Counted is a file that does not exist and whose changes are counted.
	Counted string
	// Guest is the ID of a guest of type GuestQemu on the first node, and NoGuest an
	// unused ID.
	Guest, NoGuest uint32
}

// Conditions of the cluster file system, in addition to [CutOff] and [NoFiles]. Here
// the latter means that pmxcfs was stopped and nothing is mounted.
const (
	// DeadMount: pmxcfs has died and left a dead mount.
	DeadMount Condition = "dead mount"
	// Domains: domain locks. This condition and the following ones cannot be set.
	Domains Condition = "domain locks"
	// Dirs: files of any name, and lists of them.
	Dirs Condition = "directories"
	// Counters: change counters.
	Counters Condition = "change counters"
	// GuestFiles: files of guests that can be created and removed.
	GuestFiles Condition = "guest files"
	// WholeStore: all of store.Store, which only [StoreFS] has.
	WholeStore Condition = "whole store"
)

var fsConditions = []Condition{CutOff, NoFiles, DeadMount, Domains, Dirs, Counters, GuestFiles, WholeStore}
