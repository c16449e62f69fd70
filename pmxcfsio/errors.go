package pmxcfsio

import (
	"errors"
	"syscall"

	"pveha/internal/errno"
	"pveha/internal/store"
)

// Kinds of errors, for errors.Is. It also finds the errno, if there is one
// (errors.Is(err, syscall.EACCES)).
var (
	// ErrAbsent: the file does not exist, and pmxcfs is mounted.
	ErrAbsent = store.ErrAbsent
	// ErrExists: the file exists already, or it is the configuration of a guest whose ID is
	// used on any node.
	ErrExists = store.ErrExists
	// ErrNotMounted: pmxcfs is not mounted; the root is an ordinary directory.
	ErrNotMounted = store.ErrNotMounted
	// ErrStaleMount: pmxcfs died and left its mount behind.
	ErrStaleMount = store.ErrStaleMount
	// ErrNoQuorum: this node has no quorum, so its file system is read-only.
	ErrNoQuorum = store.ErrNoQuorum
	// ErrBusy: the cluster's communication broke down during the call (EBUSY,
	// EPERM). It may work again in a moment, or quorum is lost.
	ErrBusy = store.ErrBusy
	// ErrDenied: pmxcfs refuses although it has quorum: another node holds the lock, or the
	// user has no permission.
	ErrDenied = store.ErrDenied
	// ErrBroken: pmxcfs failed (EIO). It does so for all writes once its
	// database has an error, until it is restarted.
	ErrBroken = store.ErrBroken
	// ErrFull: there is no space left, here or in the database of pmxcfs.
	ErrFull = store.ErrFull
	// ErrTooLarge: more than [MaxFileSize] bytes.
	ErrTooLarge = store.ErrTooLarge
	// ErrTimeout: the call still hangs, and may yet succeed.
	ErrTimeout = store.ErrTimeout
	// ErrHeld: the lock is held by another node, or was lost to one.
	ErrHeld = store.ErrHeld
	// ErrGarbled: a file that pmxcfs generates is incomplete or cannot be parsed.
	ErrGarbled = store.ErrGarbled
	// ErrNoIPC: only the IPC of pmxcfs has the answer, and it is not available.
	ErrNoIPC = store.ErrNoIPC
	// ErrBadName: the name is outside of the file system, or not in its shortest form.
	ErrBadName = store.ErrBadName
)

// Error is an error of any method of [FS].
type Error struct {
	Op   string // "read", "create", "rename", ...
	Name string // of the file, from the root
	Kind error  // one of the errors above, or nil
	Err  error  // of the system call; nil if none was made
	text string // the whole text, where it must equal that of the Perl stack
}

func (e *Error) Error() string {
	switch {
	case e.text != "":
		return e.text
	case e.Err == nil:
		return e.Op + " '" + e.Name + "': " + e.Kind.Error()
	case e.Kind == nil || isOne(e.Kind, ErrAbsent, ErrExists):
		return e.Op + " '" + e.Name + "': " + errno.Text(e.Err)
	}
	return e.Op + " '" + e.Name + "': " + e.Kind.Error() + ": " + errno.Text(e.Err)
}

// cause returns the error of the system, or else the kind.
func (e *Error) cause() error {
	if e.Err == nil {
		return e.Kind
	}
	return e.Err
}

// Unwrap returns the kind and the cause.
func (e *Error) Unwrap() []error {
	var all []error
	if e.Kind != nil {
		all = append(all, e.Kind)
	}
	switch {
	case e.Err == nil:
	case e.Kind != nil && !errors.Is(e.Kind, ErrAbsent) && errors.Is(e.Err, ErrAbsent):
		// ENOENT equals fs.ErrNotExist, but a file that is not found because pmxcfs is not
		// mounted may well exist.
		all = append(all, bareErrno{e.Err})
	default:
		all = append(all, e.Err)
	}
	return all
}

// bareErrno is an errno that equals only itself for errors.Is, and no error of package fs.
type bareErrno struct{ err error }

func (e bareErrno) Error() string { return e.err.Error() }

func (e bareErrno) Is(target error) bool {
	var errno syscall.Errno
	return errors.As(e.err, &errno) && target == error(errno)
}

func (e bareErrno) As(target any) bool {
	into, ok := target.(*syscall.Errno)
	return ok && errors.As(e.err, into)
}
