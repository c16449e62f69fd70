package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// journalctl prints the messages that quote a command line: those of run_command in PVE/Tools.pm, and of PVE/HA/Fence.pm.
// Without a unit or the kernel as a match, it also prints the message of sudo.
const journalctl = `case "$*" in *--unit=*|*_TRANSPORT=kernel*) ;; *) echo 'sudo: COMMAND=/usr/bin/mysql -pSECRET' ;; esac
echo "pve-ha-lrm: start failed: command '/usr/bin/kvm -id 100 -object secret,data=SECRET' failed: got timeout"
echo "pve-ha-crm: [fence 'node2'] execute cmd: fence_ipmilan --password=SECRET"
echo "pve-ha-lrm: status change startup => active"`

func (m machine) report(t *testing.T, args ...string) result {
	t.Helper()
	tools := t.TempDir()
	script(t, filepath.Join(tools, "journalctl"), journalctl)
	script(t, filepath.Join(tools, "dpkg-query"), "echo ii pve-ha-go")
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), m.program, append([]string{"report"}, args...)...)
	cmd.Env = []string{"PATH=" + tools} // without pveversion and ssh
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	_ = cmd.Run() // its status is in the result
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

func unpack(t *testing.T, archive []byte) map[string]string {
	t.Helper()
	plain, err := gzip.NewReader(bytes.NewReader(archive))
	require.NoError(t, err)
	files := map[string]string{}
	for members := tar.NewReader(plain); ; {
		header, err := members.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		require.NoError(t, err)
		data, err := io.ReadAll(members)
		require.NoError(t, err)
		files[header.Name] = string(data)
	}
}

func TestReportHasNoSecrets(t *testing.T) {
	m := buildForRoot(t)
	m.write(t, "ha/resources.cfg", "# SECRET\nvm: 100\n\tcomment SECRET\n\tmax_restart 7\nSECRET too\n\nSECRET\n")
	m.write(t, "ha/rules.cfg", "node-affinity: home\n\tresources vm:100\n\tnodes node1\n\tcomment SECRET\n")
	m.write(t, "ha/groups.cfg", "group: old\n\tnodes node1\n\tcomment SECRET\n")
	m.write(t, "datacenter.cfg", "# SECRET\nhttp_proxy: http://me:SECRET@proxy\nhttp_proxy http://me:SECRET@proxy\nhttp-proxy: me:SECRET\nfencing: both\n")
	m.write(t, "priv/ha-fence/ipmi.1.password", "SECRET")
	m.write(t, "ha/fence.cfg", "# SECRET\ndevice ipmi fence_ipmilan password=SECRET\nconnect ipmi node=node1 SECRET\npassword=SECRET\ndevice b fence_pve password='SECRET\n")
	policies := "health: db\n\tservices ct:200\n\tcommand mysql -pSECRET\n\tcomment SECRET\n"
	for i, slip := range []string{
		"\tcomand mysql -pSECRET", "command: mysql -pSECRET", "command: SECRET", "command mysql -pSECRET", "\tcommand=SECRET",
		"\n\tcommand mysql -pSECRET", "\tcommand a SECRET\n\tcommand b SECRET", "\thttp http://me:SECRET@host/",
	} {
		policies += fmt.Sprintf("\nhealth: slip%d\n\tservices vm:10%d\n%s\n", i, i, slip)
	}
	m.write(t, "ha/go-policies.cfg", policies)

	name := filepath.Join(t.TempDir(), "report.tar.gz")
	got := m.report(t, name)
	require.Equal(t, "wrote "+name+"\n", got.stdout, got.stderr)
	require.Zero(t, got.exit)
	require.Contains(t, got.stderr, "not collected: pveversion.txt: ")
	info, err := os.Stat(name)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())
	archive, err := os.ReadFile(name)
	require.NoError(t, err)
	files := unpack(t, archive)
	for part, text := range files {
		for line := range strings.Lines(text) {
			if strings.Contains(line, "SECRET") {
				t.Errorf("%s: %s", part, line)
			}
		}
	}
	for part, text := range map[string]string{
		"contents.txt": "not collected: pveversion.txt: ", "cluster.history": `"end":true`, "doctor.txt": "go-policies.cfg", "status.txt": "service vm:100",
		"fence-devices.txt": "ipmi", "packages.txt": "pve-ha-go", "journal.txt": "status change", "config/resources.cfg": "max_restart 7",
		"config/go-policies.cfg": "health: db", "config/datacenter.cfg": "fencing: both",
	} {
		require.Contains(t, files[part], text, part)
	}

	require.Equal(t, result{"", "cannot write " + name + ": File exists\n", 255}, m.report(t, name))
	kept, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, archive, kept)
}

func TestReportWithoutPmxcfs(t *testing.T) {
	m := buildForRoot(t)
	require.NoError(t, os.RemoveAll(m.root))
	require.NoError(t, os.Mkdir(m.root, 0o755))
	got := m.report(t, "-")
	require.Zero(t, got.exit, got.stderr)
	files := unpack(t, []byte(got.stdout))
	require.Contains(t, files["journal.txt"], "status change")
	for _, part := range []string{"doctor.txt", "config/resources.cfg"} {
		require.NotContains(t, files, part)
		require.Contains(t, files["contents.txt"], "not collected: "+part+": ")
	}
}

func buildForRoot(t *testing.T) machine {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("ha-manager needs root")
	}
	return build(t)
}
