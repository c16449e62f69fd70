//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/lrm/quiesce"
	"pveha/testbed/kit/await"
)

// idleUnits is a node on which no task holds a lock, and no unit is busy.
type idleUnits struct{ quiesce.Guests }

func (idleUnits) HeldLocks(ha.SID) ([]string, error)                  { return nil, nil }
func (idleUnits) PreventReboot(context.Context, ha.SID) (bool, error) { return false, nil }
func (idleUnits) Recheck(ha.SID)                                      {}

// volume is a real ext4 on a loop device, and the processes of a node that use it.
type volume struct {
	t            *testing.T
	loop, number string
	silencer     quiesce.Quiescer // it sees no other process of this machine
}

func newVolume(t *testing.T) *volume {
	dir := t.TempDir()
	out, err := exec.Command("sh", "-ec", `cd "$0"; truncate -s 16M image; mkfs.ext4 -q image; losetup --find --show image`, dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	loop := strings.TrimSpace(string(out))
	t.Cleanup(func() { _ = exec.Command("losetup", "--detach", loop).Run() })
	var device unix.Stat_t
	require.NoError(t, unix.Stat(loop, &device))
	number := fmt.Sprintf("%d:%d", unix.Major(device.Rdev), unix.Minor(device.Rdev))
	proc := t.TempDir()
	require.NoError(t, os.Symlink("/proc/1", filepath.Join(proc, "1")))
	return &volume{t, loop, number, quiesce.Quiescer{Guests: idleUnits{}, Proc: proc, Sync: func() {}}}
}

// start runs a script in a mount namespace of its own, and returns the ID of its process, which stays.
func (v *volume) start(script string) string {
	cmd := exec.CommandContext(v.t.Context(), "unshare", "--mount", "sh", "-ec", script+"; echo; exec sleep 600")
	cmd.Stderr = os.Stderr
	said, err := cmd.StdoutPipe()
	require.NoError(v.t, err)
	require.NoError(v.t, cmd.Start())
	v.t.Cleanup(func() { _ = cmd.Wait() })
	_, err = bufio.NewReader(said).ReadString('\n')
	require.NoError(v.t, err)
	return strconv.Itoa(cmd.Process.Pid)
}

// mount starts a process that has the volume mounted below /mnt.
func (v *volume) mount(name string) string {
	// The check opens the device exclusively. A process that another test forks keeps that descriptor until its exec.
	mount := "mount " + v.loop + " " + name
	return v.start("mount -t tmpfs none /mnt; cd /mnt; mkdir " + name + "; " + mount + " || { sleep 3; " + mount + "; }")
}

// show makes a process one of the node.
func (v *volume) show(pid, group, title string) {
	dir := filepath.Join(v.silencer.Proc, pid)
	require.NoError(v.t, os.Mkdir(dir, 0o755))
	require.NoError(v.t, os.WriteFile(filepath.Join(dir, "cgroup"), []byte("0::"+group+"\n"), 0o644))
	require.NoError(v.t, os.WriteFile(filepath.Join(dir, "cmdline"), []byte(title), 0o644))
	for _, name := range []string{"stat", "mountinfo", "ns"} {
		require.NoError(v.t, os.Symlink("/proc/"+pid+"/"+name, filepath.Join(dir, name)))
	}
}

func (v *volume) showContainer(pid string) { v.show(pid, "/lxc/200/ns", "/sbin/init") }

func (v *volume) showBackup(pid string) {
	v.show(pid, "/system.slice/pvescheduler.service", "task UPID:n1:0000A1B2:0001C3D4:6950AA00:vzdump::root@pam:")
}

// requireConfirmation wants the stop to succeed, and the kernel to have released the volume by then.
func (v *volume) requireConfirmation() {
	ctx, cancel := context.WithDeadline(v.t.Context(), await.Deadline())
	defer cancel()
	_, err := v.silencer.Quiesce(ctx, []ha.SID{"ct:200"})
	require.NoError(v.t, err)
	require.NoDirExists(v.t, "/proc/fs/ext4/"+filepath.Base(v.loop))
}

func (v *volume) requireRefusal(owner string) {
	ctx, cancel := context.WithTimeout(v.t.Context(), 10*time.Second)
	defer cancel()
	_, err := v.silencer.Quiesce(ctx, []ha.SID{"ct:200"})
	require.EqualError(v.t, err, "a volume of "+owner+", device "+v.number+", is still mounted")
	require.DirExists(v.t, "/proc/fs/ext4/"+filepath.Base(v.loop))
}

func TestContainerIsNotQuietWhileItsVolumeIsMountedAnywhere(t *testing.T) {
	t.Parallel()
	v := newVolume(t)
	v.showContainer(v.mount("root"))
	v.requireConfirmation() // its namespace ends with it

	v.mount("root")
	v.showContainer(v.mount("root"))
	v.requireRefusal("ct:200")
}

// vzdump mounts a stopped container read-write, in a namespace of its own (VZDump/LXC.pm, prepare and archive).
func TestBackupOfAStoppedContainerReleasesItsVolume(t *testing.T) {
	t.Parallel()
	v := newVolume(t)
	v.showBackup(v.mount("vzsnap0"))
	v.requireConfirmation()

	v.mount("root")
	v.showBackup(v.mount("vzsnap0"))
	v.requireRefusal("a container")
}

// In the mode suspend, vzdump reads through /proc/PID/root. That keeps the file system after the container has ended.
func TestBackupOfARunningContainerReleasesItsVolume(t *testing.T) {
	t.Parallel()
	v := newVolume(t)
	container := v.mount("root")
	v.showContainer(container)
	v.showBackup(v.start("exec 3</proc/" + container + "/root/mnt/root"))
	v.requireConfirmation()
}
