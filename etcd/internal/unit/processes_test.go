package unit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProcessesAreFoundByTheirFiles(t *testing.T) {
	programs, work, logs := t.TempDir(), t.TempDir(), t.TempDir()
	program := filepath.Join(programs, "sleep")
	require.NoError(t, exec.Command("cp", "/bin/sleep", program).Run())
	log, err := os.Create(filepath.Join(logs, "out"))
	require.NoError(t, err)
	cmd := exec.Command(program, "infinity")
	cmd.Dir, cmd.Stdout = work, log
	require.NoError(t, cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Kill()
	require.NoError(t, log.Close())

	require.Empty(t, usersOf(work[:len(work)-1]), "a prefix of the name is another directory")
	for _, dir := range []string{programs, work, logs} {
		require.Equal(t, []string{fmt.Sprintf(`"sleep" (PID %d)`, cmd.Process.Pid)}, usersOf(dir))
	}
	require.Empty(t, deletedProgram(uint32(cmd.Process.Pid)))
	require.NoError(t, os.Remove(program))
	require.Equal(t, program, deletedProgram(uint32(cmd.Process.Pid)))
}
