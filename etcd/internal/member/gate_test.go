package member

import (
	"context"
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"pveha/etcd/internal/etcdtest"
)

// Ask sends its request to all members, and cancels the others when the first one answers.
func TestCancelledRequestDoesNotLockItsNodeOut(t *testing.T) {
	server := etcdtest.EmbeddedServer(t, 0).Server
	cert := &x509.Certificate{Raw: []byte("the certificate of a node")}
	_, err := server.Put(t.Context(), &etcdserverpb.PutRequest{
		Key:   []byte(certKeys + server.MemberID().String()),
		Value: []byte(fingerprint(cert)),
	})
	require.NoError(t, err)
	g := newGate(nil)
	g.open(server)

	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	_ = g.check(cancelled, cert) // nobody waits for this answer

	require.NoError(t, g.check(t.Context(), cert))
}
