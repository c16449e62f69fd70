package ownfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadRefusesSpecialFiles(t *testing.T) {
	name := filepath.Join(t.TempDir(), "state")
	_, err := Read(name)
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.NoError(t, os.WriteFile(name, []byte("kept"), 0o600))
	data, err := Read(name)
	require.NoError(t, err)
	require.Equal(t, "kept", string(data))
	Clear(name)
	require.FileExists(t, name)

	for kind, put := range map[string]func() error{
		"pipe":             func() error { return syscall.Mkfifo(name, 0o600) },
		"link to a device": func() error { return os.Symlink("/dev/zero", name) },
		"link to nothing":  func() error { return os.Symlink("/nowhere", name) },
		"folder":           func() error { return os.Mkdir(name, 0o700) },
	} {
		require.NoError(t, os.RemoveAll(name))
		require.NoError(t, put(), kind)
		_, err := Read(name)
		require.ErrorIs(t, err, ErrForeign, kind)
		require.ErrorContains(t, err, name)
		Clear(name)
		require.Equal(t, kind != "folder", os.WriteFile(name, nil, 0o600) == nil, kind)
	}
	require.NoError(t, os.RemoveAll(name))
	require.NoError(t, os.WriteFile(name, make([]byte, MaxSize+1), 0o600))
	_, err = Read(name)
	require.ErrorIs(t, err, ErrForeign)
}
