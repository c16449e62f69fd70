package hactl_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/internal/cli"
	"pveha/internal/daemon"
	"pveha/internal/store"
	hanode "pveha/node"
	"pveha/pmxcfsio"
)

// live returns the environment of a node with an emulated cluster file system.
func (m *mounted) live(node string) cli.Env {
	fs, err := pmxcfsio.New(pmxcfsio.Config{Root: m.mounts.Path(node)})
	require.NoError(m.t, err)
	return hactl.NewEnv(hactl.NodeConfig{FS: hanode.Pmxcfs{FS: fs}, Node: node, Root: true})
}

func TestLiveEnvironment(t *testing.T) {
	m := mountCluster(t)
	require.NoError(t, m.cluster.Node("node1").Create("nodes/node1/qemu-server/100.conf"))
	env, ctx := m.live("node2"), t.Context()
	require.NoError(t, env.Cluster.Access(ctx))
	quorate, err := env.Cluster.Quorate(ctx)
	require.NoError(t, err)
	require.True(t, quorate)
	q := cli.NewQuery(env.ReadEnv, hactl.Stdio{})
	nodes, err := q.Nodes(ctx)
	require.NoError(t, err)
	require.Equal(t, []string{"node1", "node2"}, nodes)
	guests, err := q.Guests(ctx)
	require.NoError(t, err)
	require.Equal(t, map[string]store.Guest{"100": {Node: "node1", Type: "qemu", Version: guests["100"].Version}}, guests)
	require.NoError(t, env.Editor.MakeDir(ctx, "ha"))
	require.NoError(t, env.Editor.MakeDir(ctx, "ha"), "it is there already")
}

func TestLiveCluster(t *testing.T) {
	t.Run("first file of HA may be the policies", func(t *testing.T) {
		m := mountCluster(t)
		_, problems, err := m.run("node1", "", "policy", "add", "retry", "again", "--all", "--comment", "für alle")
		require.NoError(t, err, problems)
		require.Equal(t, "retry: again\n\tcomment f%C3%BCr alle\n\tall 1\n\n", m.read(store.PoliciesFile))
		list, _, err := m.run("node2", "", "policy", "list")
		require.NoError(t, err)
		require.Contains(t, list, "comment für alle")
		_, problems, err = m.run("node2", "", "policy", "remove", "again")
		require.NoError(t, err, problems)
		require.Empty(t, m.read(store.PoliciesFile))
	})

	t.Run("without a mount nothing answers", func(t *testing.T) {
		fs, err := pmxcfsio.New(pmxcfsio.Config{Root: filepath.Join(t.TempDir(), "nothing")})
		require.NoError(t, err)
		env := hactl.NewEnv(hactl.NodeConfig{FS: hanode.Pmxcfs{FS: fs}, Node: "node1", Root: true})
		err = env.Cluster.Access(t.Context())
		require.ErrorIs(t, err, cli.ErrUnreachable)
		require.ErrorContains(t, err, "cluster file system does not answer")
	})
}

func TestWatchEndsWithItsContext(t *testing.T) {
	m := mountCluster(t)
	ctx, cancel := context.WithCancel(t.Context())
	changes, err := m.live("node2").Watcher.Changes(ctx)
	require.NoError(t, err)
	m.write("ha/resources.cfg", twoResources)
	_, open := <-changes
	require.True(t, open)
	cancel()
	for range changes { // ends because the channel is closed
	}
}

func TestHostnameIsShort(t *testing.T) {
	name, err := daemon.NodeName()
	require.NoError(t, err)
	require.NotContains(t, name, ".")
	full, err := os.Hostname()
	require.NoError(t, err)
	require.Contains(t, full, name)
}
