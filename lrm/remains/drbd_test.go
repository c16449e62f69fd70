package remains

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/testbed/kit/await"
	"pveha/testbed/kit/stallfs"
)

// refusing plays drbd_open of DRBD 9.3.3. The errors of the kernel itself come first.
func refusing(reason error) openFunc {
	return func(path string, flags int, mode uint32) (int, error) {
		fd, err := unix.Open(path, flags, mode)
		if err != nil {
			return -1, err
		}
		_ = unix.Close(fd)
		return -1, reason
	}
}

// drbdsetup plays that program of drbd-utils 9.22.
const drbdsetup = `#!/bin/sh
echo "exists resource name:other role:Secondary suspended:no
exists device name:other volume:0 minor:1$MINOR disk:UpToDate client:no quorum:yes
exists resource name:disk role:${ROLE:?} suspended:quorum
exists connection name:disk peer-node-id:1 conn-name:peer connection:Connected role:Secondary
exists device name:disk volume:0 minor:$MINOR disk:UpToDate client:no quorum:no
exists -"
`

func installDRBDSetup(t *testing.T, device Volume) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "drbdsetup"), []byte(drbdsetup), 0o755))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	_, minor, _ := strings.Cut(device.Number, ":")
	t.Setenv("MINOR", minor)
}

// loopDevice returns a device, and a second name under which it can be held without showing in /proc.
func loopDevice(t *testing.T, dir string) (device Volume, alias string) {
	out, err := exec.Command("sh", "-ec", `truncate -s 1M "$0"; losetup --find --show --direct-io=on "$0"`, dir+"/image").CombinedOutput()
	require.NoError(t, err, "%s", out)
	path := strings.TrimSpace(string(out))
	t.Cleanup(func() { _ = exec.Command("losetup", "--detach", path).Run() })
	alias = filepath.Join(t.TempDir(), "alias")
	require.NoError(t, os.WriteFile(alias, nil, 0o600))
	require.NoError(t, unix.Mount(path, alias, "", unix.MS_BIND, ""))
	t.Cleanup(func() { _ = unix.Unmount(alias, unix.MNT_DETACH) })
	number := readAttribute("/sys/class/block/" + filepath.Base(path) + "/dev")
	return deviceVolumes(Device, number, true, nil)[0], alias
}

func TestDeviceThatRefusesToOpen(t *testing.T) {
	mount := stallfs.New(t, t.TempDir())
	device, alias := loopDevice(t, mount.Path)
	flushed := func() bool { return device.flushDevice(refusing(unix.ENODATA)) }
	installDRBDSetup(t, device)
	t.Setenv("ROLE", "")
	require.False(t, flushed(), "drbdsetup fails")
	t.Setenv("ROLE", "Primary")
	require.False(t, flushed(), "its last close may still be writing")
	t.Setenv("ROLE", "Secondary")
	await.True(t, "the flush without quorum", flushed)
	await.True(t, "the flush of a secondary", func() bool { return device.flushDevice(refusing(unix.EMEDIUMTYPE)) })
	for _, reason := range []error{unix.ENOTRECOVERABLE, unix.EAGAIN, unix.EIO} {
		require.False(t, device.flushDevice(refusing(reason)), reason)
	}

	trial := device
	trial.InUse = true
	require.False(t, trial.flushDevice(refusing(unix.ENODATA)), "the last close may hang")

	reader, err := os.Open(device.Path)
	require.NoError(t, err)
	require.False(t, flushed(), "a reader keeps the page cache")
	require.NoError(t, reader.Close())

	holder, err := os.OpenFile(alias, os.O_RDONLY|os.O_EXCL, 0)
	require.NoError(t, err)
	require.False(t, flushed(), "it is claimed, as by a mount or the device mapper")
	require.NoError(t, holder.Close())

	mount.Stall()
	writer := exec.Command("dd", "if=/dev/zero", "of="+alias, "bs=4096", "count=1", "oflag=direct")
	require.NoError(t, writer.Start())
	await.True(t, "the write", func() bool { return mount.Waiting() > 0 })
	flushedEarly := flushed()
	mount.Resume()
	require.NoError(t, writer.Wait())
	require.False(t, flushedEarly, "a write is in flight")
	await.True(t, "the flush after the write", flushed)
}
