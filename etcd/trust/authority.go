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
	"os"
	"time"

	"pveha/etcd/settings"
)

// A certificate that is not valid would reset every node. So all are valid at any time that a clock can
// show. The end is the one that RFC 5280 has for "never".
var (
	notBefore = time.Date(1969, time.December, 1, 0, 0, 0, 0, time.UTC)
	notAfter  = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
)

// Authority is the certificate of a cluster and its key, in PEM format. Every node has both, so none is
// needed more than another.
type Authority struct {
	Cert []byte `json:"cert"`
	Key  []byte `json:"key"`
}

// Pin identifies an authority.
type Pin [sha256.Size]byte

// NewAuthority makes that of a new cluster.
func NewAuthority(cluster string) (a Authority, err error) {
	a.Cert, a.Key, err = create(&x509.Certificate{
		Subject: pkix.Name{Organization: []string{"pve-ha-etcd"}, CommonName: cluster},
		IsCA:    true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil)
	return a, err
}

// LoadAuthority reads that of a node.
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
	signer, err := tls.X509KeyPair(a.Cert, a.Key)
	if err != nil {
		return fmt.Errorf("cannot use the key of the cluster: %w", err)
	}
	cert, key, err := create(&x509.Certificate{
		Subject: pkix.Name{CommonName: s.Node}, IPAddresses: []net.IP{s.Address.AsSlice()},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, &signer)
	if err != nil {
		return err
	}
	return errors.Join(settings.Write(s.Place.CAKey(), a.Key), settings.Write(s.Place.CACert(), a.Cert),
		settings.Write(s.Place.Key(), key), settings.Write(s.Place.Cert(), cert))
}

// create makes a key and its certificate. Without a signer that signs itself.
func create(template *x509.Certificate, signer *tls.Certificate) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template.NotBefore, template.NotAfter, template.BasicConstraintsValid = notBefore, notAfter, true
	parent, parentKey := template, crypto.PrivateKey(private)
	if signer != nil {
		parent, parentKey = signer.Leaf, signer.PrivateKey
	}
	if cert, err = x509.CreateCertificate(rand.Reader, template, parent, private.Public(), parentKey); err != nil {
		return nil, nil, err
	}
	if key, err = x509.MarshalPKCS8PrivateKey(private); err != nil {
		return nil, nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), nil
}
