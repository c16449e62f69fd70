package storageprobe

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/await"
	"pveha/testbed/kit/stallfs"
)

func awaitFault(t *testing.T, p *Probe, fault string, cause Cause) {
	t.Helper()
	await.True(t, "the finding '"+fault+"'", func() bool { return p.Poll() == Result{Known: true, Fault: fault, Cause: cause} })
}

// settle waits for the end of the check that is under way.
func settle(t *testing.T, p *Probe) {
	await.True(t, "the end of the check", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.cancel == nil
	})
}

func TestHungMountHasOneChildAcrossRestarts(t *testing.T) {
	mount := stallfs.New(t, t.TempDir())
	cfg := Config{LockDir: t.TempDir(), Timeout: 20 * time.Millisecond}
	p := MountPoint(cfg, "a", mount.Path)
	awaitFault(t, p, "", Unspecified)
	mount.Stall()
	await.True(t, "the request", func() bool {
		p.Poll()
		return mount.Waiting() > 0
	})
	for range 5 {
		awaitFault(t, p, mount.Path+" does not answer", NoAnswer)
		p.Close()
		p = MountPoint(cfg, "a", mount.Path)
	}
	require.Equal(t, 1, mount.Waiting())
	mount.Resume()
	awaitFault(t, p, "", Unspecified)
	settle(t, p)
}

func TestErrorsAndUnmountBehindALink(t *testing.T) {
	mount := stallfs.New(t, t.TempDir())
	link := filepath.Join(t.TempDir(), "a link")
	require.NoError(t, os.Symlink(mount.Path, link))
	p := MountPoint(Config{LockDir: t.TempDir()}, "a", link)
	await.True(t, "a finding", func() bool { return p.Poll().Known })
	require.Empty(t, p.Latest().Fault)
	mount.Fail(syscall.ESTALE)
	awaitFault(t, p, link+" fails with 'stale file handle'", Unspecified)
	mount.Evict()
	awaitFault(t, p, link+" fails with 'cannot send after transport endpoint shutdown'", Unspecified)
	mount.Fail(syscall.EACCES)
	await.True(t, "no finding", func() bool { return !p.Poll().Known })
	mount.Stall()
	await.True(t, "the request", func() bool {
		p.Poll()
		return mount.Waiting() > 0
	})
	require.NoError(t, syscall.Unmount(mount.Path, syscall.MNT_DETACH))
	awaitFault(t, p, link+" is not mounted", Absent)
	settle(t, p)
}

func TestDirectRead(t *testing.T) {
	backing := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(backing, "disk"), make([]byte, 4096), 0o600))
	mount := stallfs.New(t, backing)
	disk := filepath.Join(mount.Path, "disk")
	p := DirectRead(Config{LockDir: t.TempDir(), Timeout: 20 * time.Millisecond}, disk)
	awaitFault(t, p, "", Unspecified)
	mount.Fail(syscall.EIO)
	awaitFault(t, p, disk+" fails with 'input/output error'", Unspecified)
	mount.Stall()
	await.True(t, "the request", func() bool { return p.Poll().Hangs() && mount.Waiting() > 0 })
	mount.Resume()
	awaitFault(t, p, "", Unspecified)
	settle(t, p)
}

func TestProbeThatCannotRunKnowsNothing(t *testing.T) {
	for _, command := range [][]string{{"/nonexistent"}, {"sh", "-c", "kill -9 $$"}} {
		p := Command(Config{LockDir: t.TempDir(), Timeout: 1}, "it", command, func(string, bool) Result { return Result{Known: true} })
		p.Poll()
		settle(t, p)
		require.Zero(t, p.Latest())
	}
}
