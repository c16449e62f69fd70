package settings

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"pveha/etcd/internal/etcdstore"
)

// ClientURL is where the member of this node serves clients.
func (s *Settings) ClientURL() string {
	return "https://" + netip.AddrPortFrom(s.Address, s.ClientPort).String()
}

// PeerURL is where it serves other members.
func (s *Settings) PeerURL() string {
	return "https://" + netip.AddrPortFrom(s.Address, s.PeerPort).String()
}

// JoinAddr is the address at which it accepts join tokens.
func (s *Settings) JoinAddr() netip.AddrPort { return netip.AddrPortFrom(s.Address, s.JoinPort) }

// Endpoints returns the client URLs of all members, that of this node first. It reads them again each time.
func (s *Settings) Endpoints() []string {
	if !s.Embedded() {
		return s.Outside
	}
	known, _ := os.ReadFile(s.Place.Members()) // then the attendant asks the member of this node
	others := slices.DeleteFunc(strings.Fields(string(known)), func(u string) bool { return u == s.ClientURL() })
	return append([]string{s.ClientURL()}, others...)
}

// Remember stores the client URLs of all members for [Settings.Endpoints].
func (s *Settings) Remember(endpoints []string) error {
	text := strings.Join(slices.Sorted(slices.Values(endpoints)), "\n") + "\n"
	if old, err := os.ReadFile(s.Place.Members()); err == nil && string(old) == text {
		return nil
	}
	return Write(s.Place.Members(), []byte(text))
}

func (s *Settings) encrypted() bool {
	return s.Embedded() || slices.ContainsFunc(s.Outside, func(u string) bool { return strings.HasPrefix(u, "https:") })
}

// TLS returns the configuration of a client, or nil if no endpoint needs one. Each connection reads the
// node's certificate again, so it can be renewed while the daemons run.
func (s *Settings) TLS() (*tls.Config, error) {
	if !s.encrypted() {
		return nil, nil
	}
	ca, cert, key := cmp.Or(s.CACert, s.Place.CACert()), cmp.Or(s.Cert, s.Place.Cert()), cmp.Or(s.Key, s.Place.Key())
	trusted, err := os.ReadFile(ca)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(trusted) {
		return nil, fmt.Errorf("%s has no certificate in PEM format", ca)
	}
	first, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("cannot use %s with %s: %w", cert, key, err)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12, RootCAs: roots,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if now, err := tls.LoadX509KeyPair(cert, key); err == nil {
				return &now, nil
			}
			return &first, nil // only one of the two files is renewed yet
		},
	}, nil
}

// QuorumAdvice says what to do if the members of the nodes have no quorum.
const QuorumAdvice = "A majority of the members must run and reach each other: see 'systemctl status pve-ha-member' on each machine." +
	" If the majority is permanently lost, make sure that those machines are off, and run 'pve-ha-etcd recover' on one node"

// Open opens the store. It connects in the background.
func (s *Settings) Open() (*etcdstore.Store, error) {
	secure, err := s.TLS()
	if err != nil {
		return nil, err
	}
	cfg := etcdstore.Config{Node: s.Node, Endpoints: s.Endpoints, TLS: secure, Prefix: s.Prefix}
	if s.Embedded() {
		cfg.Advice = QuorumAdvice
	}
	return etcdstore.Open(cfg), nil
}
