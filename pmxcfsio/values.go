package pmxcfsio

import "pveha/internal/store"

// The values that this package returns are those of every cluster store. "go doc pveha/internal/store" shows their fields.
type (
	// Members is the membership of the cluster.
	Members = store.Members
	// Cluster describes the cluster. A node that is not in a cluster has none.
	Cluster = store.Cluster
	// Member is a node of the cluster.
	Member = store.Member
	// Versions are the change counters of this node's pmxcfs.
	Versions = store.Versions
	// Guests lists all guests of the cluster.
	Guests = store.Guests
	// Guest is the location of a guest's configuration file.
	Guest = store.Guest
	// GuestType is a type of guest.
	GuestType = store.GuestType
	// UsageRow has the fields of a line of usage data after the key. "U" is an unknown value.
	UsageRow = store.UsageRow
	// Event is one change that a [Watcher] reports.
	Event = store.Event
	// Change is a kind of [Event].
	Change = store.Change
	// WatchConfig names what to watch beside the files whose changes pmxcfs counts.
	WatchConfig = store.WatchConfig
)

// The types in the guest list.
const (
	GuestQemu   = store.GuestQemu
	GuestLXC    = store.GuestLXC
	GuestOpenVZ = store.GuestOpenVZ
	GuestUnit   = store.GuestUnit // pmxcfs has none
	GuestIP     = store.GuestIP   // the same
)

// The changes.
const (
	MountLost      = store.MountLost // pmxcfs does not answer
	MountBack      = store.MountBack // pmxcfs answers again, or was restarted
	QuorumChanged  = store.QuorumChanged
	MembersChanged = store.MembersChanged // a node was added, removed, or went on- or offline
	GuestsChanged  = store.GuestsChanged  // the node or the configuration of a guest
	FileChanged    = store.FileChanged    // File was written, made or removed
)

const (
	// MaxFileSize is the limit of one file in bytes (MEMDB_MAX_FILE_SIZE of pmxcfs: one byte more is EFBIG).
	MaxFileSize = store.MaxFileSize
	// MaxKVSize is the size of the largest value that [FS.SetKV] takes, in bytes.
	MaxKVSize = store.MaxKVSize
	// LockLifetime is the time from the last refresh of a lock until it expires.
	LockLifetime = store.LockLifetime
	// DomainWait is how long [FS.Domain] tries to take its lock, as the Perl stack does.
	DomainWait = store.DomainWait
	// DomainHold is how long it holds the lock at most.
	DomainHold = store.DomainHold
)
