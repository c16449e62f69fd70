package remains_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/lrm/remains"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/stallfs"
)

func TestTryFlushPredictsTheVerification(t *testing.T) {
	dir := t.TempDir()
	patient, hasty := &remains.Tracker{Dir: dir, Patience: await.Limit}, &remains.Tracker{Dir: dir, Patience: 100 * time.Millisecond}
	mount := stallfs.New(t, t.TempDir())
	main, kill := spawn(t, 0, `exec 5>"$0/disk"`, mount.Path)
	instance, err := remains.OfVM(main, "")
	require.NoError(t, err)
	require.NoError(t, patient.Add(sid, instance))
	require.NoError(t, patient.TryFlush(sid, instance))

	mount.Stall()
	for range 5 {
		require.ErrorContains(t, hasty.TryFlush(sid, instance), mount.Path+"/disk")
		await.True(t, "the request", func() bool { return mount.Waiting() > 0 })
	}
	require.Equal(t, 1, mount.Waiting(), "a flush that hangs is not repeated")
	require.False(t, patient.Unverified(sid), "the guest still runs")

	mount.Fail(syscall.EIO)
	require.Error(t, hasty.TryFlush(sid, instance), "the page cache may keep its writes")
	mount.Evict()
	require.NoError(t, patient.TryFlush(sid, instance), "Ceph accepts nothing from an evicted client")
	kill()
	awaitVerified(t, dir)
}
