package etcdtest

import (
	"net"
	"net/http"
	"os/exec"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/await"
)

// Program is [Embedded] with the program etcd at a path.
func Program(t testing.TB, path string, quota int64) string {
	t.Helper()
	client, peer := freeURL(t), freeURL(t)
	server := exec.Command(path, "--data-dir", t.TempDir(), "--quota-backend-bytes", strconv.FormatInt(quota, 10),
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	require.NoError(t, server.Start())
	t.Cleanup(func() {
		require.NoError(t, server.Process.Kill())
		_ = server.Wait() // it was killed
	})
	await.True(t, "etcd is healthy", func() bool {
		answer, err := http.Get(client + "/health")
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	})
	return client
}

func freeURL(t testing.TB) string {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, listener.Close())
	return "http://" + listener.Addr().String()
}
