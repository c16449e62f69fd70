package proxmox

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
)

func writeFiles(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(content), 0o755))
	}
}

// inspectFiles runs the script with some files in the place of /var and /sys.
func inspectFiles(t *testing.T, files map[string]string) drain.Host {
	t.Helper()
	root := t.TempDir()
	writeFiles(t, root, files)
	script := strings.NewReplacer("/var/", root+"/var/", " /sys/", " "+root+"/sys/").Replace(inspectScript)
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Env = append(os.Environ(), "PATH="+root+"/bin:"+os.Getenv("PATH"))
	out, err := cmd.Output()
	require.NoError(t, err)
	return parseReport(t, string(out)).host()
}

// startProcess starts a process with a name, and returns its ID and its start time.
func startProcess(t *testing.T, name string) (pid, start int) {
	t.Helper()
	program := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.Symlink("/bin/sh", program))
	cmd := exec.CommandContext(t.Context(), program, "-c", "read line")
	_, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", cmd.Process.Pid))
	require.NoError(t, err)
	_, fields, found := strings.Cut(string(stat), "("+name+") ")
	require.True(t, found)
	_, err = fmt.Sscan(strings.Fields(fields)[19], &start)
	require.NoError(t, err)
	return cmd.Process.Pid, start
}

func TestNoTextHidesATask(t *testing.T) {
	for i, text := range []string{"x\n@@ ", "x\r@@ end", "x) 1 2 (y", "\n@@ processes\n", `x\n@@ end`, "\nTASK OK"} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			startProcess(t, text)
			pid, start := startProcess(t, text)
			upid := fmt.Sprintf("UPID:n1:%08X:%08X:6B393C0F:vzdump:151:root@pam:", pid, start)
			pid, start = startProcess(t, text)
			host := inspectFiles(t, map[string]string{
				"var/log/pve/tasks/active":    "UPID:n1:00000001:00000001:6B393BE8:qmstart:150:root@pam: 1 6B393C04 " + text + "\n" + upid + " 0\n",
				"var/log/pve/tasks/F/" + upid: "INFO: starting\n" + text + "\n",

				"var/lib/pve-manager/pve-replication-state.json": fmt.Sprintf(`{"150":{"local/n2":{"error":%q,"pid":%d,"ptime":"%d"}}}`, text, pid, start),
			})
			var running []string
			for _, task := range host.Tasks {
				if task.Running {
					running = append(running, task.What)
				}
			}
			require.Equal(t, []string{"a backup", "a replication"}, running)
		})
	}
}

// The files were seen on Linux 6.1, with two controllers of one subsystem in QEMU. The states are from drivers/nvme/host/sysfs.c.
func TestPathsOfNVMe(t *testing.T) {
	files := map[string]string{"sys/block/nvme0n1/wwid": "uuid.01\n", "sys/block/nvme3n1/wwid": "eui.03\n", "sys/block/nvme3n1/device/state": "live\n"}
	for disk, path := range map[string]struct{ wwid, state string }{
		"nvme0c0n1": {"uuid.01", "live"}, "nvme0c1n1": {"uuid.01", "live"}, "nvme0c2n1": {"uuid.01", "connecting"},
		"nvme4c4n1": {"uuid.02", "deleting (no IO)"},
	} {
		files["sys/block/"+disk+"/wwid"] = path.wwid + "\n"
		files["sys/block/"+disk+"/device/state"] = path.state + "\n"
	}
	require.Equal(t, map[string]int{"uuid.01": 2, "uuid.02": 0}, inspectFiles(t, files).Parts[record.Multipath])
}

func TestFailedProgramsLeaveTheirPartsUnknown(t *testing.T) {
	const fails = "#!/bin/sh\nexit 1\n"
	host := inspectFiles(t, map[string]string{"sys/block/dm-0/dm/uuid": "mpath-36001\n", "bin/dmsetup": fails, "bin/ip": fails})
	require.Empty(t, host.Parts)
}
