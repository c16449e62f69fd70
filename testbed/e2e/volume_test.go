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
	"pveha/lrm/quiet"
)

// idleUnits is a node on which no task holds a lock, and no unit is busy.
type idleUnits struct{ quiet.Guests }

func (idleUnits) HeldLocks(ha.SID) ([]string, error)           { return nil, nil }
func (idleUnits) Disown(context.Context, ha.SID) (bool, error) { return false, nil }

// A real ext4 on a loop device, which a process outside of the container keeps mounted in a namespace of its own.
func TestAContainerIsNotQuietWhileItsVolumeIsMountedAnywhere(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out, err := exec.Command("sh", "-ec", `cd "$0"; truncate -s 16M image; mkfs.ext4 -q image; mkdir root; losetup --find --show image`, dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	loop := strings.TrimSpace(string(out))
	t.Cleanup(func() { _ = exec.Command("losetup", "--detach", loop).Run() })
	var device unix.Stat_t
	require.NoError(t, unix.Stat(loop, &device))
	number := fmt.Sprintf("%d:%d", unix.Major(device.Rdev), unix.Minor(device.Rdev))
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "dev", "block"), 0o755))
	require.NoError(t, os.Symlink(loop, filepath.Join(dir, "dev", "block", number))) // as udev does

	mount := func() *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "sh", "-ec", `mount "$0" "$1"; echo; exec sleep 600`, loop, filepath.Join(dir, "root"))
		said, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() })
		_, err = bufio.NewReader(said).ReadString('\n')
		require.NoError(t, err)
		return cmd
	}
	silence := func(ctx context.Context) error {
		proc, first := t.TempDir(), strconv.Itoa(mount().Process.Pid) // with no other process of this machine
		require.NoError(t, os.Mkdir(filepath.Join(proc, first), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(proc, first, "cgroup"), []byte("0::/lxc/200/ns\n"), 0o644))
		for _, name := range []string{"1", first + "/stat", first + "/mountinfo", first + "/ns"} {
			require.NoError(t, os.Symlink("/proc/"+name, filepath.Join(proc, name)))
		}
		_, err := quiet.Silencer{Guests: idleUnits{}, Proc: proc, Dev: filepath.Join(dir, "dev"), Sync: func() {}}.Silence(ctx, []ha.SID{"ct:200"})
		return err
	}
	require.NoError(t, silence(t.Context()), "its namespace ends with it")

	mount()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	require.EqualError(t, silence(ctx), "a volume of ct:200, device "+number+", is still mounted")
}
