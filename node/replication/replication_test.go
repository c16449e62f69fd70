package replication

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func read(t *testing.T, content string) (ha.Conditions, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "state")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return Read(path)
}

func TestJobState(t *testing.T) {
	t.Run("job runs only while its process exists", func(t *testing.T) {
		job := exec.Command("sleep", "600")
		require.NoError(t, job.Start())
		t.Cleanup(func() { _ = job.Process.Kill() })
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", job.Process.Pid))
		require.NoError(t, err)
		started := strings.Fields(string(stat))[21] // field 22 in proc_pid_stat(5)
		runs := func(ptime string) bool {
			state, err := read(t, fmt.Sprintf(`{"100":{"local/node2":{"last_sync":7,"pid":%d,"ptime":%s}}}`, job.Process.Pid, ptime))
			require.NoError(t, err)
			return state.Replicas["100"]["node2"].Running
		}

		require.True(t, runs(started))
		require.True(t, runs(`"`+started+`"`))
		require.False(t, runs(started+"0"), "another process has the ID")
		require.NoError(t, job.Process.Kill())
		require.Error(t, job.Wait())
		require.False(t, runs(started))
	})

	t.Run("damaged file is a fault", func(t *testing.T) {
		for _, content := range []string{`{"100":{"local/no`, "\x00\x00\x00\x00", "null", "[]", "\n"} {
			state, err := read(t, content)
			require.NoError(t, err)
			require.Equal(t, ha.Conditions{ReplicationFault: StateFile + " is damaged"}, state, "%q", content)
		}
	})

	t.Run("file of another form is unknown", func(t *testing.T) {
		state, err := read(t, `{"version":2}`)
		require.ErrorContains(t, err, "is not understood")
		require.True(t, state.Empty())

		_, err = read(t, "")
		require.ErrorIs(t, err, fs.ErrNotExist)
	})
}
