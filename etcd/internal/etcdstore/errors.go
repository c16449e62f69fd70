package etcdstore

import (
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pveha/internal/store"
)

// failure wraps an error kind of package store with a message for etcd.
type failure struct {
	kind error
	text string
}

func (f *failure) Error() string { return f.text }
func (f *failure) Unwrap() error { return f.kind }

func fail(kind error, format string, args ...any) error {
	return &failure{kind, fmt.Sprintf(format, args...)}
}

var (
	errAbsent  = fail(store.ErrAbsent, "No such file or directory")
	errTimeout = fail(store.ErrTimeout, "etcd does not answer")
	errOffline = fail(store.ErrNoQuorum, "no quorum: this node is not an online member of the cluster")
)

// about adds the operation and the name to an error. It returns nil if err is nil.
func about(op, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s '%s': %w", op, name, err)
}

// refusal converts an error of etcd that a retry cannot fix. It returns nil for all other errors.
func refusal(err error) error {
	switch {
	case errors.Is(err, rpctypes.ErrNoSpace):
		return fail(store.ErrFull, "the database of etcd is full")
	case errors.Is(err, rpctypes.ErrRequestTooLarge):
		return fail(store.ErrTooLarge, "%v", err)
	case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserEmpty):
		return fail(store.ErrDenied, "%v", err)
	}
	return nil
}

func isFull(err error) bool { return errors.Is(err, store.ErrFull) }
