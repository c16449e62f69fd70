package agent

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/remains"
	"pveha/testbed/kit/await"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == remains.FlushVerb {
		os.Exit(remains.FlushMain(os.Args[2:]))
	}
	m.Run()
}

func TestContainerWithProcessesButNoMonitorIsNotStopped(t *testing.T) {
	a := newAPI(t, executing, nil)
	a.agent.cfg.Remains = &remains.Tracker{Dir: a.locks, Patience: time.Millisecond}
	payload := exec.Command("sleep", "600")
	require.NoError(t, payload.Start())
	defer payload.Process.Kill()
	put(t, strconv.Itoa(payload.Process.Pid), a.paths.Cgroup, "lxc", "200", "ns", "cgroup.procs")
	_, err := a.agent.Migrate("ct:200", "node2", false, "")
	require.ErrorContains(t, err, "does not exit")
	require.NoFileExists(t, a.record)

	w := NewWatcher(a.agent.cfg)
	defer w.Close()
	listed, err := w.Processes()
	require.NoError(t, err)
	require.Contains(t, listed, ha.SID("ct:200"))
	require.True(t, w.Killed("ct:200"))
	_, known := w.Alive("ct:200")
	require.False(t, known)

	payload.Process.Kill()
	payload.Wait()
	await.True(t, "the verification", func() bool {
		alive, known := w.Alive("ct:200")
		return known && !alive
	})
	require.False(t, w.Killed("ct:200"))
}

func TestStorageStatus(t *testing.T) {
	for _, c := range []struct{ id, radosError, want string }{
		{"zfspool", "", "done active"},
		{"lvm", "", "done inactive"},
		{"iscsi", "", "done failed"},
		{"lvmthin", "", "error open3: fork failed"},
		{"rbd", "", "done active"},
		{"rbd", "got timeout", "done failed"},
		{"rbd", "rados_connect failed - Connection timed out", "done failed"},
		{"rbd", "rados_connect failed - Permission denied", "error rados_connect failed - Permission denied"},
	} {
		a := newAPI(t, executing, map[string]string{"RADOS_ERROR": c.radosError})
		out, _ := exec.Command(a.program[0], slices.Concat(a.program[1:], []string{"storage-status", c.id})...).Output()
		require.Equal(t, c.want+"\n", string(out))
	}
}
