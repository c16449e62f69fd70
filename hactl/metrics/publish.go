package metrics

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pveha/internal/errno"
)

// publish replaces a file with the text, which failure may have prevented. If it cannot, it removes the
// file, as a collector would go on serving old metrics as new ones.
func publish(name string, text []byte, failure error) error {
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("cannot replace %s: it is not a regular file", name)
	}
	if failure == nil {
		if err := replaceFile(name, text); err != nil {
			failure = fmt.Errorf("cannot write %s: %s", name, errno.Text(err))
		}
	}
	if failure != nil {
		_ = os.Remove(name) // if it stays, its time tells
	}
	return failure
}

// replaceFile writes a file that everybody can read. Until it is complete, it has a name that a collector ignores.
func replaceFile(name string, text []byte) error {
	file, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".*.tmp")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }() // after the renaming there is none
	_, err = file.Write(text)
	if err := errors.Join(err, file.Chmod(0o644), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), name)
}
