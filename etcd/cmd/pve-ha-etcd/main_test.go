package main

import (
	"os"
	"os/exec"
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

func TestItTellsItsVersionUnderEachName(t *testing.T) {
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
