//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The play is that of the manual, and runs with Debian's Ansible. Only its upgrade is left out, as the nodes have no mirror.
func TestAnsibleRecipe(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../docs/tasks/reboot.md")
	require.NoError(t, err)
	_, play, found := strings.Cut(string(manual), "```yaml\n")
	require.True(t, found)
	play, _, _ = strings.Cut(play, "```")

	c := newDrainCluster(t, everyKind)
	key, err := c.Node("n1").Run("cat", "/root/.ssh/id_ed25519")
	require.NoError(t, err)
	inventory := "[proxmox]\n"
	for _, n := range c.Nodes() {
		inventory += fmt.Sprintf("%s.example.com ansible_host=%s\n", n.Name, n.Address())
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"play.yml": play, "inventory": inventory, "key": key} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	ctx, cancel := context.WithTimeout(t.Context(), 3*lab.Patience())
	defer cancel()
	cmd := c.Node("n1").HostCommand(ctx, "ansible-playbook", "-i", "inventory", "--private-key", "key", "--skip-tags", "upgrade", "play.yml")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "HOME="+dir, "LC_ALL=C.UTF-8", "ANSIBLE_PIPELINING=1", "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3",
		"ANSIBLE_SSH_ARGS=-F none -o UserKnownHostsFile="+dir+"/known_hosts -o StrictHostKeyChecking=accept-new")
	out, err := cmd.CombinedOutput()
	t.Log(string(out))
	require.NoError(t, err)

	require.Equal(t, names, c.reboots())
	c.requireRestored()
	c.requireNoFencing()
	require.Empty(t, c.notifications())
}
