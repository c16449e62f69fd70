// Package ownfile reads and writes the files in which a daemon keeps its own state. It
// is safe even if a pipe, a device or a link to one has taken the place of such a file:
// no call blocks on it or follows it. Otherwise the daemon could not start.
package ownfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// MaxSize is how large a file may be, in bytes: many times what the daemons write.
const MaxSize = 1 << 20

// ErrForeign is returned for something that a daemon did not write.
var ErrForeign = errors.New("not a file that the daemon has written")

// Read returns the content of a file. The error names the file. It is [ErrForeign]
// unless the file is a regular file of at most [MaxSize].
func Read(name string) ([]byte, error) {
	info, err := os.Lstat(name) // opening a device may have side effects
	if err != nil {
		return nil, err
	}
	if err := check(name, info); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if info, err = file.Stat(); err == nil {
		err = check(name, info)
	}
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(file, MaxSize))
}

func check(name string, info fs.FileInfo) error {
	switch {
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s: %w: %s", name, ErrForeign, info.Mode())
	case info.Size() > MaxSize:
		return fmt.Errorf("%s: %w: %d bytes", name, ErrForeign, info.Size())
	}
	return nil
}

// Clear removes whatever is there if it is not a regular file, before a new file is
// written. A directory is kept: then the write fails, but does not block.
func Clear(name string) {
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		_ = os.Remove(name) // if this fails, so will the write
	}
}

// Replace writes data to the file tmp, and renames that to name, so that no reader sees a partial content.
// Nothing is synced to the disk.
func Replace(name, tmp string, data []byte, perm fs.FileMode) error {
	if err := os.WriteFile(tmp, data, perm); err != nil {
		return err
	}
	return os.Rename(tmp, name)
}

// WriteSynced replaces a file. Once it returns, the new content survives a reset.
func WriteSynced(path string, data []byte) error {
	parent := filepath.Dir(path)
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return err
	}
	tmp := path + ".tmp"
	Clear(tmp)
	file, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	if _, err = file.Write(data); err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err := os.Rename(tmp, path); err != nil {
		return err
	}
	dir, err := os.Open(parent)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
