package storage

import (
	"errors"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"pveha/internal/supervise"
	"pveha/node/storageprobe"
)

const (
	iscsiPort     = "3260"
	portalTimeout = 5 * time.Second
)

// portalProbe connects to the iSCSI portal of a storage that QEMU reaches with its own client. The status query of such
// a storage shows nothing about that path. The methods are those of [storageprobe.Probe].
type portalProbe struct {
	address string

	mu    sync.Mutex
	last  storageprobe.Result
	began time.Time // of the attempt that is under way; zero if there is none
}

// newPortalProbe takes a host name or an address, with or without a port.
func newPortalProbe(portal string) *portalProbe {
	if _, _, err := net.SplitHostPort(portal); err != nil {
		portal = net.JoinHostPort(strings.Trim(portal, "[]"), iscsiPort)
	}
	return &portalProbe{address: portal}
}

func (p *portalProbe) Poll() storageprobe.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.began.IsZero() {
		p.began = time.Now()
		supervise.Go(supervise.Storage, p.connect)
	}
	return p.last
}

func (p *portalProbe) connect() {
	conn, err := net.DialTimeout("tcp", p.address, portalTimeout)
	if err == nil {
		_ = conn.Close() // nothing was written to it
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Time{}
	p.last = storageprobe.Result{Known: err == nil}
	if isUnreachable(err) {
		p.last = storageprobe.Result{Known: true, Fault: "its portal " + p.address + " is not reachable"}
	}
}

// isUnreachable reports whether a connection has failed because of the network or the server. A running guest does not
// need the name server.
func isUnreachable(err error) bool {
	var lookup *net.DNSError
	if errors.As(err, &lookup) {
		return false
	}
	var network net.Error
	timedOut := errors.As(err, &network) && network.Timeout()
	return timedOut || errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

func (p *portalProbe) Latest() storageprobe.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last
}

func (p *portalProbe) Waited() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.began.IsZero() {
		return 0
	}
	return time.Since(p.began)
}

// Close does nothing, because an attempt ends by its timeout.
func (*portalProbe) Close() {}
