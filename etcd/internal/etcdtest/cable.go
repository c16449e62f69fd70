package etcdtest

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Cable is a connection to an etcd that can fail. It fails in silence, as a real network does and a
// frozen member: what was sent arrives when it works again, even if the sender has long given up.
type Cable struct {
	URL string // to be used instead of that of the server

	mu            sync.Mutex
	changed       *sync.Cond
	sends, brings bool // requests and answers pass
	ended         bool
}

// NewCable returns a working cable to a client URL.
func NewCable(t testing.TB, server string) *Cable {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	c := &Cable{URL: "http://" + listener.Addr().String(), sends: true, brings: true}
	c.changed = sync.NewCond(&c.mu)
	t.Cleanup(func() {
		c.set(func() { c.ended = true })
		require.NoError(t, listener.Close())
	})
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go c.carry(client, strings.TrimPrefix(server, "http://"))
		}
	}()
	return c
}

// Pass says whether requests and answers get through.
func (c *Cable) Pass(requests, answers bool) { c.set(func() { c.sends, c.brings = requests, answers }) }

func (c *Cable) set(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	c.changed.Broadcast()
}

func (c *Cable) carry(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(gate{c, &c.brings, client}, server) // until one side has gone
		_ = client.Close()
	}()
	_, _ = io.Copy(gate{c, &c.sends, server}, client)
}

// gate holds data back while its direction is cut.
type gate struct {
	cable *Cable
	open  *bool
	to    io.Writer
}

func (g gate) Write(data []byte) (int, error) {
	g.cable.mu.Lock()
	for !*g.open && !g.cable.ended {
		g.cable.changed.Wait()
	}
	g.cable.mu.Unlock()
	return g.to.Write(data)
}
