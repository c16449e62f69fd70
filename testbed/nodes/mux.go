package nodes

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Mux is a watchdog multiplexer on a simulated clock, including its watchdog. It checks
// its clients when Look is called.
type Mux struct {
	t       testing.TB
	path    string
	now     func() time.Time
	fd      int // of the listening socket; -1 while the node is off
	clients map[int]*muxClient
	expired time.Time // when a client expired; zero: none has
	resets  int
}

type muxClient struct {
	heard   time.Time
	goodbye bool
}

// The timeouts of the multiplexer and the device, in seconds.
const (
	muxClientTimeout = 60 * time.Second
	muxDeviceTimeout = 10 * time.Second
)

func newMux(t testing.TB, now func() time.Time) *Mux {
	m := &Mux{t: t, path: filepath.Join(shortDir(t), "mux.sock"), now: now, fd: -1, clients: map[int]*muxClient{}}
	m.Start()
	t.Cleanup(m.Stop)
	return m
}

// Start starts the multiplexer, unless it is running.
func (m *Mux) Start() {
	if m.fd >= 0 {
		return
	}
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	require.NoError(m.t, err)
	_ = unix.Unlink(m.path)
	require.NoError(m.t, unix.Bind(fd, &unix.SockaddrUnix{Name: m.path}))
	require.NoError(m.t, unix.Listen(fd, 16))
	m.fd, m.expired = fd, time.Time{}
}

// Stop stops it without a reset, as when the node loses power.
func (m *Mux) Stop() {
	if m.fd < 0 {
		return
	}
	for fd := range m.clients {
		_ = unix.Close(fd)
	}
	clear(m.clients)
	_ = unix.Close(m.fd)
	_ = unix.Unlink(m.path)
	m.fd, m.expired = -1, time.Time{}
}

// Look reads what the clients have sent, and resets the node if a client has expired.
func (m *Mux) Look() {
	if m.fd < 0 {
		return
	}
	for {
		fd, _, err := unix.Accept4(m.fd, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
		if err != nil {
			break
		}
		m.clients[fd] = &muxClient{heard: m.now()}
	}
	for fd, c := range m.clients {
		m.hear(fd, c)
	}
	if !m.expired.IsZero() && m.now().Sub(m.expired) >= muxDeviceTimeout {
		m.resets++
		m.Stop()
	}
}

func (m *Mux) hear(fd int, c *muxClient) {
	buffer := make([]byte, 64)
	for {
		n, err := unix.Read(fd, buffer)
		switch {
		case err != nil:
			if m.now().Sub(c.heard) >= muxClientTimeout {
				m.markExpired()
			}
			return
		case n == 0:
			_ = unix.Close(fd)
			delete(m.clients, fd)
			if !c.goodbye {
				m.markExpired()
			}
			return
		}
		c.heard, c.goodbye = m.now(), buffer[n-1] == 'V'
	}
}

func (m *Mux) markExpired() {
	if m.expired.IsZero() {
		m.expired = m.now()
	}
}
