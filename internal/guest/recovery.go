package guest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"

	"pveha/internal/errno"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// RemoveLocks removes the lock of a guest whose configuration is on node, if it is one
// of locks. It returns the removed lock, or "". The rest of the configuration stays the
// same, byte for byte.
func RemoveLocks(ctx context.Context, files Files, sid ha.SID, locks []string, node string) (string, error) {
	k, err := kindOf(sid.Type())
	if err != nil {
		return "", err
	}
	name, data, err := readConfig(ctx, files, sid, node)
	if err != nil {
		return "", err
	}
	lock, without := k.cutLock(data)
	if lock == "" || !slices.Contains(locks, lock) {
		return "", nil
	}
	if err := files.Write(ctx, name, without); err != nil {
		return "", fmt.Errorf("%s: removing the lock '%s': %w", name, lock, err)
	}
	return lock, nil
}

// Steal moves the configuration of a guest, and with it the guest, from one node to
// another. The old node must be fenced, or have verified that the guest has stopped.
// Steal fails and changes nothing if the
// configuration is not there, or if the new node already has one.
func Steal(ctx context.Context, files Files, sid ha.SID, from, to string) error {
	source, err := ConfigName(sid, from)
	if err != nil {
		return err
	}
	target, err := ConfigName(sid, to)
	if err != nil {
		return err
	}
	if err := rename(ctx, files, source, target); err != nil {
		return platform.Errorf("rename '{/etc/pve/}%s' to '{/etc/pve/}%s' failed - %w", source, target, errno.Plain(err))
	}
	return nil
}

// rename moves a file. It fails if the source does not exist or the target does.
func rename(ctx context.Context, files Files, source, target string) error {
	switch there, err := files.Exists(ctx, source); {
	case err != nil:
		return err
	case !there:
		return syscall.ENOENT
	}
	if source == target {
		return nil
	}
	switch taken, err := files.Exists(ctx, target); {
	case err != nil:
		return err
	case taken:
		return syscall.EEXIST
	}
	return files.Rename(ctx, source, target)
}

// Lock returns the lock of a guest whose configuration is on node, "" for none.
func Lock(ctx context.Context, files Files, sid ha.SID, node string) (string, error) {
	k, err := kindOf(sid.Type())
	if err != nil {
		return "", err
	}
	_, data, err := readConfig(ctx, files, sid, node)
	if err != nil {
		return "", err
	}
	lock, _ := k.cutLock(data)
	return lock, nil
}

// ConfigText returns the configuration of a guest on a node.
func ConfigText(ctx context.Context, files Files, sid ha.SID, node string) (string, error) {
	_, data, err := readConfig(ctx, files, sid, node)
	return string(data), err
}

// readConfig reads the configuration of a guest on a node.
func readConfig(ctx context.Context, files Files, sid ha.SID, node string) (name string, data []byte, err error) {
	name, err = ConfigName(sid, node)
	if err != nil {
		return "", nil, err
	}
	data, err = files.Read(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil, fmt.Errorf("Configuration file '%s' does not exist", name)
	}
	if err != nil {
		return "", nil, fmt.Errorf("Configuration file '%s': %w", name, err)
	}
	return name, data, nil
}
