// Package trust makes the certificates of a cluster, and passes its key to a machine that has a token.
package trust

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"pveha/etcd/internal/settings"
)

// An expired certificate would reset every node, so all certificates are valid at any time that a clock
// can show. The end date is the one that RFC 5280 reserves for certificates without expiry.
var (
	notBefore = time.Date(1969, time.December, 1, 0, 0, 0, 0, time.UTC)
	notAfter  = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
)

// Authority is the certificate of a cluster and its key, in PEM format. Every node has both, so none is
// needed more than another. A witness has no key.
type Authority struct {
	Cert []byte `json:"cert"`
	Key  []byte `json:"key"`
}

// Pin identifies an authority.
type Pin [sha256.Size]byte

// NewAuthority creates the authority of a new cluster, which replaces the clusters that signed the
// revocations.
func NewAuthority(cluster string, revocations ...Revocation) (a Authority, err error) {
	private, key, err := newKey()
	if err != nil {
		return a, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{Organization: []string{"pve-ha-etcd"}, CommonName: cluster},
		IsCA:    true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign, URIs: asURIs(revocations),
	}
	cert, err := sign(template, template, private.Public(), private)
	return Authority{cert, key}, err
}

// LoadAuthority reads that of a node. If only the key is missing, it has the certificate besides the error.
func LoadAuthority(p settings.Place) (a Authority, err error) {
	if a.Cert, err = os.ReadFile(p.CACert()); err != nil {
		return a, err
	}
	if a.Key, err = os.ReadFile(p.CAKey()); err != nil {
		return a, err
	}
	if _, err := tls.X509KeyPair(a.Cert, a.Key); err != nil {
		return a, fmt.Errorf("cannot use %s with %s: %w", p.CACert(), p.CAKey(), err)
	}
	return a, nil
}

// Pin returns the digest of the certificate.
func (a Authority) Pin() Pin { return sha256.Sum256(a.der()) }

func (a Authority) der() []byte {
	if block, _ := pem.Decode(a.Cert); block != nil {
		return block.Bytes
	}
	return nil
}

// Install writes the authority, and a new certificate with which the node is a server and a client.
func (a Authority) Install(s *settings.Settings) error {
	private, key, err := newKey()
	if err != nil {
		return err
	}
	cert, err := a.certify(s.Node, s.Address, private.Public())
	if err != nil {
		return err
	}
	return a.store(s, cert, key)
}

// store writes the files. The key of the authority never reaches the disk of a witness.
func (a Authority) store(s *settings.Settings, cert, key []byte) error {
	err := os.RemoveAll(s.Place.CAKey())
	if !s.Witness {
		err = settings.Write(s.Place.CAKey(), a.Key)
	}
	return errors.Join(err, settings.Write(s.Place.CACert(), a.Cert), settings.Write(s.Place.Key(), key), settings.Write(s.Place.Cert(), cert))
}

// Certified reports whether a machine has a certificate for its name and address.
func Certified(s *settings.Settings) bool {
	own, err := tls.LoadX509KeyPair(s.Place.Cert(), s.Place.Key())
	return err == nil && own.Leaf.Subject.CommonName == s.Node && own.Leaf.VerifyHostname(s.Address.String()) == nil
}

// certify returns the certificate of a node. It passes the revocations of the authority on.
func (a Authority) certify(node string, address netip.Addr, public crypto.PublicKey) ([]byte, error) {
	signer, err := tls.X509KeyPair(a.Cert, a.Key)
	if err != nil {
		return nil, fmt.Errorf("cannot use the key of the cluster: %w", err)
	}
	return sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: node}, IPAddresses: []net.IP{address.AsSlice()}, URIs: signer.Leaf.URIs,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, signer.Leaf, public, signer.PrivateKey)
}

// newKey also returns the key in PEM format.
func newKey() (*ecdsa.PrivateKey, []byte, error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(private)
	return private, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

func sign(template, parent *x509.Certificate, public crypto.PublicKey, parentKey crypto.PrivateKey) ([]byte, error) {
	template.NotBefore, template.NotAfter, template.BasicConstraintsValid = notBefore, notAfter, true
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, parentKey)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}
