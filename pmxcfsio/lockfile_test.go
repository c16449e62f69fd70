package pmxcfsio_test

import (
	"context"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// The name is that of cfs_lock_file in PVE/Cluster.pm.
func TestFileLockIsThatOfProxmox(t *testing.T) {
	const lock = "priv/lock/file-datacenter_cfg"
	e := newEmu(t, "node1", "node2")
	f, _ := e.inline("node1")
	err := f.LockFile(ctx, "datacenter.cfg", nil, func(context.Context) error { return e.Node("node2").Mkdir(lock) })
	require.ErrorIs(t, err, syscall.EEXIST)
	require.NoError(t, e.Node("node2").Mkdir(lock), "it is released")
}
