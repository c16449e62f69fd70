package trust

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"pveha/etcd/internal/settings"
	"pveha/internal/ha"
)

// The exchange is one JSON value each way, over TLS 1.3. The machine sends the secret only to a server of
// the pinned authority.
const (
	maxRequest         = 1 << 10
	maxAnswer          = 64 << 10
	maxJoinConnections = 16
	exchangeLimit      = 5 * time.Second
	// tokenPollPeriod is how often a member checks for tokens, and joinWait is how long a machine waits for the
	// port to open.
	tokenPollPeriod = time.Second
	joinWait        = 3 * tokenPollPeriod
)

type request struct {
	Secret Secret `json:"secret"`
	Node   string `json:"node"`
	// A witness asks for a certificate in place of the key. An older release knows none, and sends the key.
	Witness *application `json:"witness,omitempty"`
}

type application struct {
	Address string `json:"address"`
	Public  []byte `json:"public"` // its key, as in PKIX
}

// Welcome is what a machine gets for its token.
type Welcome struct {
	Authority Authority `json:"authority"`
	Endpoints []string  `json:"endpoints"`
	Cert      []byte    `json:"certificate,omitempty"` // of a witness
}

type answer struct {
	Welcome
	Refusal string `json:"refusal,omitempty"`
}

// JoinServer serves the only port that accepts connections without a client certificate. The port is open only
// while this node has a valid token.
type JoinServer struct {
	Settings *settings.Settings
	// Admit returns the client URLs of the members, or why a node cannot join. Then its token stays good.
	Admit func(node string) ([]string, error)
	Now   func() time.Time
	Log   func(ha.Entry)
}

// Run opens and closes the port until ctx ends.
func (d *JoinServer) Run(ctx context.Context) {
	var visits sync.WaitGroup
	defer visits.Wait()
	var listener net.Listener
	tick := time.NewTicker(tokenPollPeriod)
	defer tick.Stop()
	for complained := false; ; {
		switch wanted := ctx.Err() == nil && expected(d.Settings.Place, d.Now()); {
		case wanted && listener == nil:
			opened, err := d.open(ctx)
			if err == nil {
				listener = opened
				visits.Go(func() { d.accept(opened, &visits) })
			} else if !complained {
				d.Log(ha.Entry{Level: ha.LevelErr, Text: fmt.Sprintf("no machine can join through this node - %v", err)})
			}
			complained = err != nil
		case !wanted && listener != nil:
			_ = listener.Close() // that ends accept
			listener = nil
		}
		if ctx.Err() != nil && listener == nil {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

func (d *JoinServer) open(ctx context.Context) (net.Listener, error) {
	p := d.Settings.Place
	authority, err := LoadAuthority(p)
	if err != nil {
		return nil, err
	}
	own, err := tls.LoadX509KeyPair(p.Cert(), p.Key())
	if err != nil {
		return nil, err
	}
	own.Certificate = append(own.Certificate, authority.der())
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", d.Settings.JoinAddr().String())
	if err != nil {
		return nil, err
	}
	return tls.NewListener(listener, &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}}), nil
}

func (d *JoinServer) accept(listener net.Listener, visits *sync.WaitGroup) {
	seats := make(chan struct{}, maxJoinConnections)
	for {
		seats <- struct{}{}
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		visits.Go(func() {
			defer func() { <-seats }()
			if err != nil { // as without a free descriptor
				time.Sleep(tokenPollPeriod)
				return
			}
			defer conn.Close()
			var r request
			if conn.SetDeadline(time.Now().Add(exchangeLimit)) == nil && json.NewDecoder(io.LimitReader(conn, maxRequest)).Decode(&r) == nil {
				_ = json.NewEncoder(conn).Encode(d.answer(r, conn.RemoteAddr())) // the machine reports that
			}
		})
	}
}

func (d *JoinServer) answer(r request, from net.Addr) answer {
	refused := answer{Refusal: "the token is used, too old, or not of this node: get a new one with 'pve-ha-etcd token'"}
	file := r.Secret.file(d.Settings.Place)
	if !fresh(file, d.Now()) {
		return refused
	}
	endpoints, err := d.Admit(r.Node)
	if err != nil {
		return answer{Refusal: err.Error()}
	}
	authority, err := LoadAuthority(d.Settings.Place)
	welcome, given := Welcome{Authority: authority, Endpoints: endpoints}, "the key of the cluster"
	if err == nil && r.Witness != nil {
		welcome.Authority.Key, given = nil, "a certificate"
		welcome.Cert, err = r.Witness.grant(authority, r.Node)
	}
	if err != nil {
		return answer{Refusal: err.Error()}
	}
	if settings.Remove(file) != nil { // of two machines with one token, one succeeds
		return refused
	}
	d.Log(ha.Entry{Level: ha.LevelNotice, Text: fmt.Sprintf("gave %s to %q at %s, for a token", given, r.Node, from)})
	return answer{Welcome: welcome}
}

func (a *application) grant(authority Authority, node string) ([]byte, error) {
	address, err := netip.ParseAddr(a.Address)
	if err != nil {
		return nil, err
	}
	public, err := x509.ParsePKIXPublicKey(a.Public)
	if err != nil {
		return nil, err
	}
	return authority.certify(node, address, public)
}

// Join uses the token up, and stores the certificates and the list of members.
func (t Token) Join(ctx context.Context, s *settings.Settings) error {
	private, key, err := newKey()
	if err != nil {
		return err
	}
	r := request{Secret: t.Secret, Node: s.Node}
	if s.Witness {
		r.Witness = &application{Address: s.Address.String()}
		r.Witness.Public, _ = x509.MarshalPKIXPublicKey(private.Public()) // it knows this kind of key
	}
	welcome, err := t.exchange(ctx, r)
	if err == nil {
		err = s.Remember(welcome.Endpoints)
	}
	switch {
	case err != nil:
		return err
	case welcome.Cert == nil:
		return welcome.Authority.Install(s)
	}
	return welcome.Authority.store(s, welcome.Cert, key)
}

// Redeem uses the token up for a node, and stores nothing.
func (t Token) Redeem(ctx context.Context, node string) (Welcome, error) {
	return t.exchange(ctx, request{Secret: t.Secret, Node: node})
}

func (t Token) exchange(ctx context.Context, r request) (Welcome, error) {
	plain, err := t.dialIssuer(ctx)
	if err != nil {
		return Welcome{}, fmt.Errorf("%w\nThat port is open only while a token can be used: get a new one with\n'pve-ha-etcd token', and let the port through the firewall", err)
	}
	conn := tls.Client(plain, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, VerifyConnection: t.verify}) //nolint:gosec // verify does it
	defer conn.Close()
	var a answer
	if err = conn.SetDeadline(time.Now().Add(2 * exchangeLimit)); err == nil {
		err = json.NewEncoder(conn).Encode(r)
	}
	if err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxAnswer)).Decode(&a)
	}
	switch {
	case err != nil:
		return Welcome{}, fmt.Errorf("cannot join through %s: %w", t.JoinAddr, err)
	case a.Refusal != "":
		return Welcome{}, fmt.Errorf("%s refuses: %s", t.JoinAddr.Addr(), a.Refusal)
	}
	return a.Welcome, nil
}

func (t Token) dialIssuer(ctx context.Context) (net.Conn, error) {
	const pause = 100 * time.Millisecond
	for end := time.Now().Add(joinWait); ; time.Sleep(pause) {
		conn, err := (&net.Dialer{Timeout: exchangeLimit}).DialContext(ctx, "tcp", t.JoinAddr.String())
		if err == nil || ctx.Err() != nil || time.Now().After(end) {
			return conn, err
		}
	}
}

// verify accepts a server that has a certificate of the pinned authority for its address.
func (t Token) verify(state tls.ConnectionState) error {
	roots := x509.NewCertPool()
	for _, cert := range state.PeerCertificates {
		if sha256.Sum256(cert.Raw) == t.Pin {
			roots.AddCert(cert)
		}
	}
	if _, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, DNSName: t.JoinAddr.Addr().String()}); err != nil {
		return fmt.Errorf("it is not of the cluster that has made the token: %w", err)
	}
	return nil
}
