package trust

import (
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"pveha/etcd/internal/settings"
)

// A restored cluster has a new authority, so no old machine can connect to it. However, old machines that
// return could form a quorum among themselves and run the services a second time. To prevent this
// split-brain, each backup contains a revocation signed by the old authority, and the certificates of the
// new cluster present it to every client. An old member that sees the revocation never runs again.

// Revocation is an authority's signature of the statement that its cluster has been replaced.
type Revocation []byte

const (
	revocationScheme = "pve-ha-will"
	maxRevocations   = 8 // of the last cluster, and of those that it has replaced
)

var statement = sha256.Sum256([]byte("pve-ha-etcd: this cluster is replaced"))

// Revocations returns the authority's own revocation, if its key is available, and the revocations that its
// certificate carries.
func (a Authority) Revocations() ([]Revocation, error) {
	cert, err := x509.ParseCertificate(a.der())
	if err != nil {
		return nil, err
	}
	revocations := revocationsOf(cert)
	if pair, err := tls.X509KeyPair(a.Cert, a.Key); err == nil {
		if key, native := pair.PrivateKey.(*ecdsa.PrivateKey); native {
			own, err := ecdsa.SignASN1(rand.Reader, key, statement[:])
			return append([]Revocation{own}, revocations[:min(len(revocations), maxRevocations-1)]...), err
		}
	}
	return revocations, nil
}

func asURIs(revocations []Revocation) (uris []*url.URL) {
	for _, w := range revocations {
		uris = append(uris, &url.URL{Scheme: revocationScheme, Opaque: hex.EncodeToString(w)})
	}
	return uris
}

func revocationsOf(cert *x509.Certificate) (revocations []Revocation) {
	for _, u := range cert.URIs {
		if w, err := hex.DecodeString(u.Opaque); err == nil && u.Scheme == revocationScheme {
			revocations = append(revocations, w)
		}
	}
	return revocations
}

// ProbeResult is the result of probing the client port of a member.
type ProbeResult int

// The results of a probe.
const (
	Nothing      ProbeResult = iota // no connection, or a server of another kind
	Unresponsive                    // a connection and no answer, as from a member that has had no quorum since its start
	SameCluster                     // a member of this authority
	Successor                       // a member of a cluster that has replaced it
)

// Probe returns what is at each client URL but that of the machine itself. It needs no key.
func (a Authority) Probe(ctx context.Context, s *settings.Settings, endpoints []string, limit time.Duration) map[string]ProbeResult {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	endpoints = slices.DeleteFunc(slices.Clone(endpoints), func(u string) bool { return u == s.ClientURL() })
	found, probeResults := make([]ProbeResult, len(endpoints)), map[string]ProbeResult{}
	var probes sync.WaitGroup
	for i, endpoint := range endpoints {
		probes.Go(func() { found[i] = a.probeEndpoint(ctx, strings.TrimPrefix(endpoint, "https://")) })
	}
	probes.Wait()
	for i, endpoint := range endpoints {
		probeResults[endpoint] = found[i]
	}
	return probeResults
}

func (a Authority) probeEndpoint(ctx context.Context, address string) ProbeResult {
	plain, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return Nothing
	}
	conn := tls.Client(plain, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, NextProtos: []string{"h2"}}) //nolint:gosec // nothing is sent
	defer conn.Close()
	if err := conn.HandshakeContext(ctx); errors.Is(err, context.DeadlineExceeded) {
		return Unresponsive
	} else if err != nil {
		return Nothing
	}
	own, err := x509.ParseCertificate(a.der())
	if err != nil {
		return Nothing
	}
	shown := conn.ConnectionState().PeerCertificates[0]
	key, native := own.PublicKey.(*ecdsa.PublicKey)
	switch {
	case shown.CheckSignatureFrom(own) == nil:
		return SameCluster
	case native && slices.ContainsFunc(revocationsOf(shown), func(w Revocation) bool { return ecdsa.VerifyASN1(key, statement[:], w) }):
		return Successor
	}
	return Nothing
}
