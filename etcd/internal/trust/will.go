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

// Will is an authority's signature of the statement that its cluster has been replaced.
type Will []byte

const (
	willScheme = "pve-ha-will"
	maxWills   = 8 // of the last cluster, and of those that it has replaced
)

var statement = sha256.Sum256([]byte("pve-ha-etcd: this cluster is replaced"))

// Wills returns the authority's own revocation, if its key is available, and the revocations that its
// certificate carries.
func (a Authority) Wills() ([]Will, error) {
	cert, err := x509.ParseCertificate(a.der())
	if err != nil {
		return nil, err
	}
	wills := willsOf(cert)
	if pair, err := tls.X509KeyPair(a.Cert, a.Key); err == nil {
		if key, ours := pair.PrivateKey.(*ecdsa.PrivateKey); ours {
			own, err := ecdsa.SignASN1(rand.Reader, key, statement[:])
			return append([]Will{own}, wills[:min(len(wills), maxWills-1)]...), err
		}
	}
	return wills, nil
}

func asURIs(wills []Will) (uris []*url.URL) {
	for _, w := range wills {
		uris = append(uris, &url.URL{Scheme: willScheme, Opaque: hex.EncodeToString(w)})
	}
	return uris
}

func willsOf(cert *x509.Certificate) (wills []Will) {
	for _, u := range cert.URIs {
		if w, err := hex.DecodeString(u.Opaque); err == nil && u.Scheme == willScheme {
			wills = append(wills, w)
		}
	}
	return wills
}

// Sight is the result of probing the client port of a member.
type Sight int

// The results of a probe.
const (
	Nothing Sight = iota // no connection, or a server of another kind
	Mute                 // a connection and no answer, as from a member that has had no quorum since its start
	Fellow               // a member of this authority
	Heir                 // a member of a cluster that has replaced it
)

// Look returns what is at each client URL but that of the machine itself. It needs no key.
func (a Authority) Look(ctx context.Context, s *settings.Settings, endpoints []string, limit time.Duration) map[string]Sight {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	endpoints = slices.DeleteFunc(slices.Clone(endpoints), func(u string) bool { return u == s.ClientURL() })
	found, sights := make([]Sight, len(endpoints)), map[string]Sight{}
	var looks sync.WaitGroup
	for i, endpoint := range endpoints {
		looks.Go(func() { found[i] = a.look(ctx, strings.TrimPrefix(endpoint, "https://")) })
	}
	looks.Wait()
	for i, endpoint := range endpoints {
		sights[endpoint] = found[i]
	}
	return sights
}

func (a Authority) look(ctx context.Context, address string) Sight {
	plain, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return Nothing
	}
	conn := tls.Client(plain, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, NextProtos: []string{"h2"}}) //nolint:gosec // nothing is sent
	defer conn.Close()
	if err := conn.HandshakeContext(ctx); errors.Is(err, context.DeadlineExceeded) {
		return Mute
	} else if err != nil {
		return Nothing
	}
	own, err := x509.ParseCertificate(a.der())
	if err != nil {
		return Nothing
	}
	shown := conn.ConnectionState().PeerCertificates[0]
	key, ours := own.PublicKey.(*ecdsa.PublicKey)
	switch {
	case shown.CheckSignatureFrom(own) == nil:
		return Fellow
	case ours && slices.ContainsFunc(willsOf(shown), func(w Will) bool { return ecdsa.VerifyASN1(key, statement[:], w) }):
		return Heir
	}
	return Nothing
}
