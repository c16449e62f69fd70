package worker

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// tmpfsVariable names the directory on which a test that runs in namespaces of its own mounts its tmpfs.
const tmpfsVariable = "PVEHA_TEST_TMPFS"

// onTmpfs runs a test on a small tmpfs, as /run is one. To mount it, the test runs itself again in a
// mount namespace, and without root also in a user namespace.
func onTmpfs(t *testing.T, test func(dir string)) {
	if dir := os.Getenv(tmpfsVariable); dir != "" {
		require.NoError(t, syscall.Mount("none", dir, "tmpfs", 0, "size=1m,nr_inodes=64"))
		test(dir)
		return
	}
	cmd := exec.CommandContext(t.Context(), config("", nil).Command[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), tmpfsVariable+"="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	if os.Getuid() != 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{
			Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		}
	}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	require.Contains(t, string(out), "--- PASS: "+t.Name())
}

// fill takes all room of a file system but for some pages, and returns the file that has it.
func fill(t *testing.T, dir string, pagesLeft int) string {
	name := filepath.Join(dir, "filler")
	require.ErrorIs(t, os.WriteFile(name, make([]byte, 2<<20), 0o600), syscall.ENOSPC)
	info, err := os.Stat(name)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(name, info.Size()-int64(pagesLeft*os.Getpagesize())))
	return name
}

// Without a page there is no record. With one there is no room for the child to enter itself.
func TestCommandsInAFullDirectory(t *testing.T) {
	onTmpfs(t, func(dir string) {
		p, log := open(t, dir)
		for _, pagesLeft := range []int{0, 1} {
			filler := fill(t, dir, pagesLeft)
			for state, want := range map[ha.ServiceState]action.Outcome{
				ha.Started:     {Code: ha.ExitError},
				ha.RequestStop: {Code: ha.ExitSuccess, Acted: true},
				ha.Relocate:    {Code: ha.ExitSuccess, Acted: true},
			} {
				j := job("vm:100", "a", "act")
				j.Command.State = state
				require.NoError(t, p.Start(j))
				require.Equal(t, []action.Finished{{SID: "vm:100", Result: want}}, finished(t, p), "%s, %d pages", state, pagesLeft)
				require.NoError(t, p.Acknowledge())
			}
			require.NoError(t, os.Remove(filler))
		}
		require.NoError(t, p.Start(job("vm:100", "b", "act")))
		require.Equal(t, action.Outcome{Acted: true}, finished(t, p)[0].Result)
		require.NoError(t, p.Acknowledge())
		left, err := os.ReadDir(recordsDir(dir))
		require.NoError(t, err)
		require.Empty(t, left)
		require.Empty(t, log.all())
	})
}

func TestResultOutlivesADirectoryThatFillsUp(t *testing.T) {
	onTmpfs(t, func(dir string) {
		p, _ := open(t, dir)
		g := gate(t)
		require.NoError(t, p.Start(job("vm:100", "a", "wait "+g)))
		w, err := os.OpenFile(g, os.O_WRONLY, 0) // the child has begun
		require.NoError(t, err)
		fill(t, dir, 0)
		require.NoError(t, w.Close())
		require.Equal(t, []action.Finished{{SID: "vm:100"}}, finished(t, p))
	})
}

func TestOrderWithoutAFileStillLocksItsGuest(t *testing.T) {
	onTmpfs(t, func(dir string) {
		p, _ := open(t, dir)
		fill(t, dir, 0)
		g := gate(t)
		require.NoError(t, p.Start(job("vm:100", "a", "wait "+g)))
		next, _ := open(t, dir)
		err := next.Start(job("vm:100", "a", "succeed"))
		require.ErrorIs(t, err, ErrBusy)
		require.NotErrorAs(t, err, new(*action.NoWorkerError), "that is no failure of the order")
		pass(t, g)
		finished(t, p)
	})
}

func TestWorkerNeedsInodeForItsLock(t *testing.T) {
	onTmpfs(t, func(dir string) {
		p, _ := open(t, dir)
		require.NoError(t, p.Start(job("vm:100", "a", "succeed")))
		finished(t, p)
		for i := 0; !errors.Is(os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), nil, 0o600), syscall.ENOSPC); i++ {
			require.Less(t, i, 64)
		}
		require.ErrorAs(t, p.Start(job("vm:101", "b", "act")), new(*action.NoWorkerError))
		require.NoError(t, p.Start(job("vm:100", "c", "act")), "it has a lock file")
		require.Equal(t, action.Outcome{Code: ha.ExitError}, finished(t, p)[0].Result)
	})
}
