// Package etcdtest is a test kit: a real etcd of one member on loopback, and a network to it that can be cut.
package etcdtest

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
)

// Embedded starts an etcd in this process, and returns its client URL. quota is the size at which it is
// full, in bytes; 0 is the default.
func Embedded(t testing.TB, quota int64) string {
	t.Helper()
	return "http://" + EmbeddedServer(t, quota).Clients[0].Addr().String()
}

// EmbeddedServer is [Embedded] for tests that call the server directly.
func EmbeddedServer(t testing.TB, quota int64) *embed.Etcd {
	t.Helper()
	anyPort := []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	cfg := embed.NewConfig()
	cfg.Dir, cfg.QuotaBackendBytes, cfg.UnsafeNoFsync = t.TempDir(), quota, true
	cfg.ListenPeerUrls, cfg.ListenClientUrls = anyPort, anyPort
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	cfg.TickMs, cfg.ElectionMs, cfg.EnableGRPCGateway = 10, 100, false
	server, err := embed.StartEtcd(cfg)
	require.NoError(t, err)
	t.Cleanup(server.Close)
	<-server.Server.ReadyNotify()
	return server
}
