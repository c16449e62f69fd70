package released

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/version"
)

const root = "../../.."

// buildPrograms builds every command into a directory. It looks for them in all directories,
// because then Go notices when its cached result of the test is outdated.
func buildPrograms(t *testing.T) (dir string, names []string) {
	t.Helper()
	dir = t.TempDir()
	args := []string{"build", "-trimpath", "-ldflags=-s -w", "-o", dir}
	require.NoError(t, filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || !entry.IsDir():
			return err
		case entry.Name() == ".git" || entry.Name() == "bin" || entry.Name() == "testdata":
			return fs.SkipDir
		case name == filepath.Join(root, "etcd"): // a module of its own, which tests its program
			return fs.SkipDir
		case filepath.Base(filepath.Dir(name)) == "cmd":
			args, names = append(args, name), append(names, entry.Name())
		}
		return nil
	}))
	out, err := exec.Command("go", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return dir, names
}

func TestPrograms(t *testing.T) {
	bin, names := buildPrograms(t)
	call := func(t *testing.T, words ...string) (output string, status int) {
		cmd := exec.Command(filepath.Join(bin, words[0]), words[1:]...)
		cmd.Dir = t.TempDir()
		out, err := cmd.CombinedOutput()
		require.NotNil(t, cmd.ProcessState, "%v", err)
		return string(out), cmd.ProcessState.ExitCode()
	}
	t.Run("tell their version", func(t *testing.T) {
		require.Contains(t, names, "ha-manager")
		for _, name := range names {
			output, status := call(t, name, "--version")
			assert.Equal(t, name+" (pve-ha-go) "+version.Number+"\n", output)
			assert.Zero(t, status, name)
		}
	})
	// These calls change nothing on the machine. Those of ha-manager need a cluster, and
	// are tested in hactl.
	Files(t, "calls.txt", func(t *testing.T, stored []byte) {
		for _, line := range Lines(stored) {
			fields := strings.Split(line, "|")
			require.Len(t, fields, 3, line)
			output, status := call(t, strings.Fields(fields[1])...)
			assert.Equal(t, strings.TrimSpace(fields[0]), strconv.Itoa(status), "%s\n%s", line, output)
			assert.Contains(t, output, strings.TrimSpace(fields[2]), line)
		}
	})
}
