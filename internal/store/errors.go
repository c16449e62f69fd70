package store

import (
	"errors"
	"io/fs"

	"pveha/internal/platform"
)

// Kinds of errors, for errors.Is.
var (
	// ErrAbsent: the store is available, and the file does not exist.
	ErrAbsent = fs.ErrNotExist
	// ErrExists: the file exists already, or it is the configuration of a guest whose ID is used on any node.
	ErrExists = fs.ErrExist
	// ErrNotMounted: the store does not run on this node.
	ErrNotMounted = errors.New("cluster file system not mounted")
	// ErrStaleMount: the store's process has died and left its mount behind.
	ErrStaleMount = platform.NewError("mount of {the cluster file system} is dead")
	// ErrNoQuorum: this node has no quorum, so it cannot write.
	ErrNoQuorum = errors.New("no quorum")
	// ErrBusy: the cluster's communication broke down during the call. It may work again in a moment, or quorum is lost.
	ErrBusy = errors.New("cluster communication interrupted")
	// ErrDenied: the store refuses although it has quorum: another node holds the lock, or the user has no permission.
	ErrDenied = platform.NewError("refused by {the cluster file system}")
	// ErrBroken: the store's database has an error. All writes fail until the store is restarted.
	ErrBroken = errors.New("cluster file system is broken")
	// ErrFull: there is no space left.
	ErrFull = errors.New("cluster file system is full")
	// ErrTooLarge: more than [MaxFileSize] bytes.
	ErrTooLarge = platform.NewError("larger than a file of {the cluster file system} may be")
	// ErrTimeout: the call still hangs, and may yet succeed.
	ErrTimeout = errors.New("cluster file system does not answer")
	// ErrHeld: the lock is held by another node, or was lost to one.
	ErrHeld = errors.New("lock is held elsewhere")
	// ErrGarbled: a file that the store generates is incomplete or cannot be parsed.
	ErrGarbled = errors.New("cannot be understood")
	// ErrNoIPC: only the IPC of pmxcfs has the answer, and it is not available.
	ErrNoIPC = platform.NewError("needs the IPC of {pmxcfs}")
	// ErrBadName: the name is outside of the store, or not in its shortest form.
	ErrBadName = platform.NewError("not a name in {the cluster file system}")
)
