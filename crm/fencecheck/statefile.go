package fencecheck

import (
	"context"
	"errors"

	"pveha/crm/fencestate"
	"pveha/internal/store"
)

// Reader reads the files of the cluster.
type Reader interface {
	Read(ctx context.Context, name string) ([]byte, error)
}

// Files also writes them.
type Files interface {
	Reader
	Write(ctx context.Context, name string, data []byte) error
}

// ReadState returns the stored state of the devices.
func ReadState(ctx context.Context, files Reader) (fencestate.State, error) {
	raw, err := files.Read(ctx, store.FenceStateFile)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return fencestate.State{}, err
	}
	return fencestate.Parse(store.FenceStateFile, raw), nil
}

// ChangeState reads the state, changes it and writes it back.
func ChangeState(ctx context.Context, files Files, change func(*fencestate.State)) error {
	state, err := ReadState(ctx, files)
	if err != nil {
		return err
	}
	change(&state)
	raw, err := state.Encode()
	if err != nil {
		return err
	}
	return files.Write(ctx, store.FenceStateFile, raw)
}
