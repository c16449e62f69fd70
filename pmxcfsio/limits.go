package pmxcfsio

import "pveha/internal/store"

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
