package sealcmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"pveha/internal/ownfile"
)

// directory is the state directory as a seal.Disk. Its methods return when the change is on the disk.
type directory string

func (d directory) TakeLocal(name string) ([]byte, error) {
	path := filepath.Join(string(d), name)
	text, readErr := ownfile.Read(path)
	if errors.Is(readErr, fs.ErrNotExist) {
		return nil, nil
	}
	if err := os.Remove(path); err != nil {
		return nil, err
	}
	if err := d.sync(); err != nil {
		return nil, err
	}
	return text, readErr
}

func (d directory) WriteLocal(name string, text []byte) error {
	return ownfile.WriteSynced(filepath.Join(string(d), name), text)
}

func (d directory) sync() error {
	dir, err := os.Open(string(d))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
