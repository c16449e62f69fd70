package report

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Like a process that waits for pmxcfs, the child keeps the output open after the SIGKILL. It ends with the test.
func TestProgramThatHangsIsLeftBehind(t *testing.T) {
	hangs := program{"a.txt", []string{"sh", "-c", `while [ -d "$0" ]; do sleep 0.1; done & wait`, t.TempDir()}}
	part := hangs.run(t.Context(), time.Second)
	require.Equal(t, "not collected: a.txt: sh has not ended within 1 s", part.Failure())
}

func TestOnlyTracesAreCollected(t *testing.T) {
	m := Machine{CrashDir: t.TempDir()}
	trace := filepath.Join(m.CrashDir, "pve-ha-lrm-1.trace")
	require.NoError(t, os.WriteFile(trace, []byte("panic"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(m.CrashDir, "pve-ha-lrm.output"), nil, 0o600))
	require.NoError(t, os.Symlink(trace, filepath.Join(m.CrashDir, "link")))
	require.Equal(t, []Part{{Name: "crashes/pve-ha-lrm-1.trace", Data: []byte("panic")}}, m.crashes())
}
