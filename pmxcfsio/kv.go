package pmxcfsio

import (
	"context"
	"errors"
)

// statusSetter is an [IPC] that can write to the status store.
type statusSetter interface {
	SetStatus(ctx context.Context, name string, value []byte) error
}

// SetKV publishes a value of this node in the status store of pmxcfs, where every node can read it
// with [FS.KV]. Without the IPC the error is [ErrNoIPC].
//
// It needs no quorum, and success does not mean that another node has the value. pmxcfs sends it
// again after each change of the membership, and forgets it when it restarts.
func (f *FS) SetKV(ctx context.Context, key string, value []byte) error {
	name := kvPrefix + key
	setter, ok := f.cfg.IPC.(statusSetter)
	if !ok {
		return &Error{Op: "publish", Name: name, Kind: ErrNoIPC, Err: errUnanswered}
	}
	_, err := f.ask(ctx, func(ctx context.Context) ([]byte, error) {
		return nil, setter.SetStatus(ctx, name, value)
	})
	switch {
	case errors.Is(err, errUnanswered):
		return &Error{Op: "publish", Name: name, Kind: ErrNoIPC, Err: err}
	case err != nil:
		return failure("publish", name, err)
	}
	return nil
}
