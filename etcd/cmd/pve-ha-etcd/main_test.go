package main

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/version"
)

// asProgram makes the test binary act as the program.
const asProgram = "PVEHA_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

func TestVersionUnderEachName(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	for _, name := range []string{"pve-ha-etcd", "pve-ha-crm", "pve-ha-lrm", "ha-manager"} {
		cmd := exec.CommandContext(t.Context(), self, "--version")
		cmd.Args[0], cmd.Env = name, append(os.Environ(), asProgram+"=1")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		assert.Equal(t, name+" (pve-ha-go) "+version.Number+"\n", string(out))
	}
}

func TestHelpDoesNotMentionProxmox(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	help := func(name string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), self, args...)
		cmd.Args[0], cmd.Env = name, append(os.Environ(), asProgram+"=1")
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	if os.Geteuid() != 0 {
		t.Skip("ha-manager has no help for other users")
	}
	assert.Contains(t, help("ha-manager", "help", "add"), "unit:web.service")
	all := help("ha-manager", "help") + help("ha-manager", "help", "new") + help("ha-manager", "add") + help("pve-ha-lrm", "help") + help("pve-ha-etcd", "help")
	assert.Contains(t, all, "cluster shutdown")
	assert.NotRegexp(t, "drain|cluster reboot", all+help("ha-manager", "--help"))
	assert.Empty(t, regexp.MustCompile(`(?i).*(\{[a-z ]|guest|corosync|pmxcfs|proxmox|perl|ssh|/etc/pve/|\bvms?[ :]\w).*`).FindAllString(all, -1))
}
