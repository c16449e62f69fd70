package remains_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/lrm/remains"
)

// controlGroups returns a private mount of a new control group, below which a test can create those of containers.
func controlGroups(t *testing.T) string {
	root := t.TempDir()
	if err := syscall.Mount("none", root, "cgroup2", 0, ""); err != nil {
		t.Skipf("no control groups: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(root, syscall.MNT_DETACH) })
	dir, err := os.MkdirTemp(root, "remains-test") //nolint:usetesting // it must be in that file system
	require.NoError(t, err)
	t.Cleanup(func() { _ = exec.Command("find", dir, "-depth", "-type", "d", "-delete").Run() })
	return dir
}

func TestDeviceThatAnotherContainerHasMounted(t *testing.T) {
	groups, image := controlGroups(t), filepath.Join(t.TempDir(), "disk.raw")
	out, err := exec.Command("sh", "-ec", `mkfs.ext4 -q "$0" 8M >/dev/null; losetup --find --show "$0"`, image).Output()
	require.NoError(t, err)
	device := strings.TrimSpace(string(out))
	t.Cleanup(func() { _ = exec.Command("losetup", "--detach", device).Run() })
	// mountIn mounts the device in a new namespace of a control group, and writes a text to it.
	mountIn := func(group, text string) (kill func()) {
		const script = `mkdir -p "$0"; echo 0 >"$0/cgroup.procs"; mount -t proc proc /proc; mount "$1" "$2"; echo "$3" >>"$2/file"`
		_, kill = spawn(t, syscall.CLONE_NEWNS|syscall.CLONE_NEWPID, script, filepath.Join(groups, group), device, t.TempDir(), text)
		return kill
	}

	for i, c := range []struct {
		holder   string
		verified bool
	}{{"lxc/101", true}, {"lxc.monitor/101", true}, {"lxc.monitor/100", false}, {"user.slice", false}} {
		text := fmt.Sprintf("the last write of run %d", i)
		releaseNeighbour, release, kill := mountIn("lxc/102", ""), mountIn(c.holder, ""), mountIn("lxc/100", text)
		instance, err := remains.OfContainer(filepath.Join(groups, "lxc", "100"))
		require.NoError(t, err)
		instance.Volumes = slices.DeleteFunc(instance.Volumes, func(v remains.Volume) bool { return v.Path != device })
		require.Len(t, instance.Volumes, 1)
		tracker := &remains.Tracker{Dir: t.TempDir()}
		require.NoError(t, tracker.Add(sid, instance))
		kill()

		if !c.verified {
			require.Contains(t, verify(t, tracker.Dir), device, c.holder)
			release()
		}
		awaitVerified(t, tracker.Dir)
		content, err := os.ReadFile(image)
		require.NoError(t, err)
		require.True(t, strings.Contains(string(content), text), "the file system is flushed")

		require.Equal(t, device, instance.SharedDevice(), "it must not move")
		left, err := instance.Remains()
		require.NoError(t, err)
		require.Contains(t, left, device, "an isolated node must not let another one mount it")
		release()
		releaseNeighbour()
		require.Empty(t, instance.SharedDevice())
	}
}
