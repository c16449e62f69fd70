package remains_test

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/lrm/remains"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/stallfs"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == remains.FlushVerb {
		os.Exit(remains.FlushMain(os.Args[2:]))
	}
	m.Run()
}

const sid = "vm:100"

func never() bool { return false }

// spawn runs a command that prints a line when it is ready, and returns a function that kills it.
func spawn(t *testing.T, flags uintptr, script string, args ...string) (remains.Process, func()) {
	cmd := exec.Command("sh", append([]string{"-ec", script + "; echo; exec sleep 600"}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: flags &^ syscall.CLONE_NEWNS, Unshareflags: flags & syscall.CLONE_NEWNS}
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	kill := func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
	t.Cleanup(kill)
	_, err = out.Read(make([]byte, 1))
	require.NoError(t, err)
	p, err := remains.Identify(cmd.Process.Pid)
	require.NoError(t, err)
	return p, kill
}

// verify uses a new tracker, as each worker does.
func verify(t *testing.T, dir string) string {
	left, err := (&remains.Tracker{Dir: dir, Patience: 200 * time.Millisecond}).Verify(sid, never)
	require.NoError(t, err)
	return left
}

func awaitVerified(t *testing.T, dir string) {
	await.True(t, "the verification", func() bool { return verify(t, dir) == "" })
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, files)
}

func TestHelpersAreEndedOnlyAfterTheMainProcess(t *testing.T) {
	tracker := &remains.Tracker{Dir: t.TempDir()}
	main, kill := spawn(t, 0, ":")
	helper, _ := spawn(t, 0, "trap '' TERM")
	require.NoError(t, tracker.Add(sid, remains.Instance{Main: main, Helpers: []remains.Process{helper}}))
	require.Equal(t, fmt.Sprintf("process %d does not exit", main.PID), verify(t, tracker.Dir))
	kill()
	left, err := tracker.Check(sid)
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintf("process %d does not exit", helper.PID), left)
	awaitVerified(t, tracker.Dir)
}

func TestHungFlushIsNotRepeatedAndAnErrorIsNoEvidence(t *testing.T) {
	tracker := &remains.Tracker{Dir: t.TempDir()}
	mount := stallfs.New(t, t.TempDir())
	main, kill := spawn(t, 0, `exec 5>"$0/a disk"`, mount.Path)
	instance, err := remains.OfVM(main, "")
	require.NoError(t, err)
	require.NoError(t, tracker.Add(sid, instance))
	kill()
	mount.Stall()
	for range 10 {
		require.Contains(t, verify(t, tracker.Dir), "/a disk")
		await.True(t, "the flush", func() bool { return mount.Waiting() > 0 })
	}
	require.Equal(t, 1, mount.Waiting())
	mount.Fail(syscall.EIO)
	await.True(t, "the error", func() bool { return mount.Waiting() == 0 })
	mount.Stall()
	await.True(t, "the next attempt", func() bool { return mount.Waiting() == 1 })
	require.NotEmpty(t, verify(t, tracker.Dir))
	mount.Resume()
	awaitVerified(t, tracker.Dir)
}

func TestVolumeOfAContainerMustBeUnmountedEverywhere(t *testing.T) {
	tracker := &remains.Tracker{Dir: t.TempDir()}
	image := stallfs.New(t, t.TempDir()).Path + "/disk.raw"
	root, group := t.TempDir(), t.TempDir()
	main, kill := spawn(t, syscall.CLONE_NEWNS|syscall.CLONE_NEWPID,
		`mount -t proc proc /proc; mkfs.ext4 -q "$0" 8M >/dev/null; mount -o loop "$0" "$1"`, image, root)
	require.NoError(t, os.WriteFile(group+"/cgroup.procs", []byte(strconv.Itoa(main.PID)), 0o600))
	instance, err := remains.OfContainer(group)
	require.NoError(t, err)
	instance.Volumes = instance.Volumes[len(instance.Volumes)-2:] // it also sees the mounts of this machine
	require.Equal(t, image, instance.Volumes[1].Path)
	require.Equal(t, image, remains.MountSource(main, root))
	require.Empty(t, remains.MountSource(main, root+"/not mounted"))
	require.NoError(t, tracker.Add(sid, instance))
	_, release := spawn(t, 0, `cd "$0"`, fmt.Sprintf("/proc/%d/root%s", main.PID, root))
	kill()
	require.Contains(t, verify(t, tracker.Dir), "/dev/loop")
	release()
	awaitVerified(t, tracker.Dir)
}
