package member

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/etcdhttp"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"pveha/etcd/internal/manager"
	"pveha/etcd/internal/settings"
)

// A certificate signed by the authority is not sufficient for access, because every node has had the
// authority's key. Each member therefore records its certificate under its member ID, and the certificate
// is valid only while etcd lists that member. Removing a node thus revokes its access, whichever release
// removes it.

// These keys are outside the prefix of the store, so the replicas do not contain them.
const (
	certKeys   = "/pveha-gate/cert/"    // by the ID of a member: the digest of its certificate
	inviteKeys = "/pveha-gate/invited/" // by name: empty, from the use of a token until the machine has joined or the lease ends
)

const (
	// verdictLimit is how long a member may take to catch up with the majority when it checks a
	// certificate.
	verdictLimit = time.Second
	// verdictLife is how long the admission of an unrecorded certificate is cached.
	verdictLife = 2 * time.Second
)

// ErrLeft is the answer to a machine whose certificate is no longer valid.
var ErrLeft = errors.New("this node was removed from the cluster: run 'pve-ha-etcd leave'")

var errUnsure = errors.New("this member has no quorum, and does not know the certificate")

type digest = [sha256.Size]byte

// gate authorizes each request on the client port and the peer port.
type gate struct {
	s      *settings.Settings
	server *etcdserver.EtcdServer
	opened chan struct{} // closed once server is set

	mu       sync.Mutex
	recorded map[digest]types.ID
	passed   map[digest]verdict
}

type verdict struct {
	err   error
	until time.Time
}

func newGate(s *settings.Settings) *gate {
	return &gate{s: s, opened: make(chan struct{}), recorded: map[digest]types.ID{}, passed: map[digest]verdict{}}
}

func (g *gate) open(server *etcdserver.EtcdServer) {
	g.server = server
	close(g.opened)
}

// check returns nil if the certificate grants access, [ErrLeft] if it does not, and errUnsure if
// this member cannot decide.
func (g *gate) check(ctx context.Context, cert *x509.Certificate) error {
	<-g.opened
	sum := sha256.Sum256(cert.Raw)
	g.mu.Lock()
	id, known := g.recorded[sum]
	last := g.passed[sum]
	g.mu.Unlock()
	switch {
	case known && g.server.Cluster().Member(id) != nil:
		return nil
	case time.Now().Before(last.until):
		return last.err
	}
	// The verdict also applies to later requests, so it must not depend on whether this one is cancelled.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), verdictLimit)
	defer cancel()
	id, err := g.judge(ctx, cert, nil)
	if err != nil && id == 0 { // the machine may be invited, or this member may be behind
		id, err = g.judgeWithQuorum(ctx, cert)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if id != 0 {
		g.recorded[sum] = id
	} else if !errors.Is(err, ErrLeft) {
		g.passed[sum] = verdict{err, time.Now().Add(verdictLife)}
	}
	return err
}

// judgeWithQuorum catches up with the majority first. Only then do invitations count, because they cannot
// expire without quorum.
func (g *gate) judgeWithQuorum(ctx context.Context, cert *x509.Certificate) (types.ID, error) {
	if g.server.LinearizableReadNotify(ctx) != nil {
		return 0, errUnsure
	}
	invited, err := below(ctx, g.server, inviteKeys)
	if err != nil {
		return 0, errUnsure
	}
	return g.judge(ctx, cert, invited)
}

// judge checks a certificate against this member's local database, which may be stale. It also
// returns the member that recorded the certificate, or 0.
func (g *gate) judge(ctx context.Context, cert *x509.Certificate, invited map[string]string) (types.ID, error) {
	certs, err := below(ctx, g.server, certKeys)
	if err != nil {
		return 0, errUnsure
	}
	members, name := g.server.Cluster().Members(), cert.Subject.CommonName
	for key, sum := range certs {
		if id, _ := strconv.ParseUint(key, 16, 64); sum == fingerprint(cert) {
			if g.server.Cluster().Member(types.ID(id)) == nil {
				return types.ID(id), ErrLeft
			}
			return types.ID(id), nil
		}
	}
	// An unrecorded certificate is admitted if no recorded member has its name, and either the name
	// was invited or some voter has no record. Such a voter is still joining, or runs an older
	// release that records neither certificates nor invitations.
	unrecorded := func(m *membership.Member) bool { return !m.IsLearner && certs[m.ID.String()] == "" }
	taken := func(m *membership.Member) bool { return m.Name == name && certs[m.ID.String()] != "" }
	if _, expected := invited[name]; !slices.ContainsFunc(members, taken) && (expected || slices.ContainsFunc(members, unrecorded)) {
		return 0, nil
	}
	return 0, ErrLeft
}

func fingerprint(cert *x509.Certificate) string { return fmt.Sprintf("%x", sha256.Sum256(cert.Raw)) }

// keysBelow reads the keys that have a prefix from the local database. The prefix must end in a slash.
func keysBelow(ctx context.Context, server *etcdserver.EtcdServer, prefix string) (*mvcc.RangeResult, error) {
	return server.KV().Range(ctx, []byte(prefix), []byte(strings.TrimSuffix(prefix, "/")+"0"), mvcc.RangeOptions{})
}

// below returns the values of those keys, with the prefix removed from the keys.
func below(ctx context.Context, server *etcdserver.EtcdServer, prefix string) (map[string]string, error) {
	found, err := keysBelow(ctx, server, prefix)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, kv := range found.KVs {
		values[strings.TrimPrefix(string(kv.Key), prefix)] = string(kv.Value)
	}
	return values, nil
}

// record stores the certificate of this member, which ends its invitation.
func record(ctx context.Context, s *settings.Settings, server *etcdserver.EtcdServer) error {
	own, err := tls.LoadX509KeyPair(s.Place.Cert(), s.Place.Key())
	if err != nil {
		return err
	}
	put := &etcdserverpb.PutRequest{Key: []byte(certKeys + server.MemberID().String()), Value: []byte(fingerprint(own.Leaf))}
	_, err = server.Txn(ctx, &etcdserverpb.TxnRequest{Success: []*etcdserverpb.RequestOp{
		{Request: &etcdserverpb.RequestOp_RequestPut{RequestPut: put}},
		{Request: &etcdserverpb.RequestOp_RequestDeleteRange{RequestDeleteRange: &etcdserverpb.DeleteRangeRequest{Key: []byte(inviteKeys + s.Node)}}},
	}})
	return err
}

// interceptors returns the gRPC options that authorize requests on the client port.
func (g *gate) interceptors() []grpc.ServerOption {
	check := func(ctx context.Context) error {
		err := ErrLeft
		if p, found := peer.FromContext(ctx); found {
			if info, secure := p.AuthInfo.(credentials.TLSInfo); secure && len(info.State.PeerCertificates) > 0 {
				err = g.check(ctx, info.State.PeerCertificates[0])
			}
		}
		if err != nil {
			return status.Error(codes.FailedPrecondition, err.Error())
		}
		return nil
	}
	return []grpc.ServerOption{
		grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if err := check(ctx); err != nil {
				return nil, err
			}
			return next(ctx, request)
		}),
		grpc.ChainStreamInterceptor(func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
			if err := check(stream.Context()); err != nil {
				return err
			}
			return next(server, stream)
		}),
	}
}

// peerServer serves the other members as etcd does. A member that was offline may not know the current
// leader, so without quorum it admits every peer that is not known to have left. That exception does
// not extend to the history.
func (g *gate) peerServer(etcd *embed.Etcd) *http.Server {
	routes := http.NewServeMux()
	routes.Handle("/", etcdhttp.NewPeerHandler(etcd.GetLogger(), etcd.Server))
	routes.Handle(manager.HistoryRoute, g.requireAdmission(manager.HistoryHandler(manager.HistoryCommand)))
	return &http.Server{
		ReadTimeout: 5 * time.Minute, ErrorLog: log.New(io.Discard, "", 0),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if err := g.check(r.Context(), r.TLS.PeerCertificates[0]); errors.Is(err, ErrLeft) {
				http.Error(w, err.Error(), http.StatusUnauthorized) // status 403 or 410 would make the peer shut down
				return
			}
			routes.ServeHTTP(w, r)
		}),
	}
}

// requireAdmission also refuses the certificates about which this member cannot decide.
func (g *gate) requireAdmission(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := g.check(r.Context(), r.TLS.PeerCertificates[0]); err != nil {
			http.Error(w, err.Error(), http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func servePeers(s *settings.Settings, server *http.Server) error {
	secure, err := s.TLS()
	if err != nil {
		return err
	}
	own, err := tls.LoadX509KeyPair(s.Place.Cert(), s.Place.Key())
	if err != nil {
		return err
	}
	plain, err := listenForPeers(strings.TrimPrefix(s.PeerURL(), "https://"))
	if err == nil {
		err = server.Serve(tls.NewListener(plain, &tls.Config{
			MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}, ClientCAs: secure.RootCAs, ClientAuth: tls.RequireAndVerifyClientCert,
		}))
	}
	return fmt.Errorf("cannot serve the other members: %w", err)
}
