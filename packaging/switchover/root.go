package switchover

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Root is the prefix of all paths of a node; "" on a real one.
type Root string

func (r Root) at(path string) string { return filepath.Join(string(r), path) }

func (r Root) there(path string) bool {
	_, err := os.Lstat(r.at(path))
	return err == nil
}

// linked reports whether path is a link to the target.
func (r Root) linked(target, path string) bool {
	got, err := os.Readlink(r.at(path))
	return err == nil && got == target
}

// link atomically creates or replaces the symbolic link at path.
func (r Root) link(target, path string) error {
	if r.linked(target, path) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(r.at(path)), 0o755); err != nil {
		return err
	}
	fresh := r.at(path) + ".pve-ha-new"
	if err := os.Remove(fresh); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Symlink(target, fresh); err != nil {
		return err
	}
	return os.Rename(fresh, r.at(path))
}

// unlink removes a link to the target, and its directory if that is then empty.
func (r Root) unlink(target, path string) error {
	if !r.linked(target, path) {
		return nil
	}
	return r.remove(path)
}

// remove removes a file if it exists, and its directory if that is then empty.
func (r Root) remove(path string) error {
	if err := os.Remove(r.at(path)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_ = os.Remove(filepath.Dir(r.at(path))) // fails if there are other files
	return nil
}

// booted reports whether this machine runs systemd. In an installer or image builder it
// does not, and there are only files to change.
func (r Root) booted() bool { return r.there("/run/systemd/system") }
