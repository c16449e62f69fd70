package store

import (
	"time"

	"pveha/internal/ha"
)

// The limits are those of pmxcfs and of the Perl stack. Every store has the same.
const (
	// MaxFileSize is the limit of one file in bytes.
	MaxFileSize = 1 << 20
	// MaxKVSize is the size of the largest value that [Publisher.SetKV] takes, in bytes.
	MaxKVSize = 32<<10 - 1
	// LockLifetime is the time from the last refresh of a lock until it expires.
	LockLifetime = ha.LockLifetime * time.Second
	// DomainWait is how long [Locks.Domain] tries to take its lock.
	DomainWait = 10 * time.Second
	// DomainHold is how long [Locks.Domain] holds it at most.
	DomainHold = 60 * time.Second
)
