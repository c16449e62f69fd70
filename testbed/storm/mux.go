package storm

import (
	"cmp"
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/watchdogmux"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/wdclient"
)

// mux is the watchdog multiplexer of a node: the real core, with a device that resets
// the node.
//
// The real multiplexer checks its clients every half a second. Here it does so when a
// client sends something, and when one may have expired, which has the same effect.
type mux struct {
	node     *node
	core     *watchdogmux.Core
	clients  []*muxClient // by slot
	starved  bool
	expired  Stack // the stack of the daemon whose watchdog expired
	timeouts ha.Timeouts
}

// muxClients is the maximum number of clients. A node has two.
const muxClients = 16

func newMux(n *node) *mux {
	m := &mux{node: n, clients: make([]*muxClient, muxClients)}
	m.timeouts = cmp.Or(n.watchdog, ha.DefaultTimeouts)
	m.core = watchdogmux.NewCore(watchdogmux.CoreConfig{MaxClients: muxClients, Timeouts: n.believed()})
	m.tell(watchdogmux.Event{Kind: watchdogmux.Tick})
	return m
}

// tell passes an event to the core, after the tick that would have come shortly before.
func (m *mux) tell(e watchdogmux.Event) {
	now := m.node.clocks.up()
	m.handle(watchdogmux.Event{Kind: watchdogmux.Tick, At: now - watchdogmux.TickInterval/2})
	e.At = now
	m.handle(e)
}

func (m *mux) handle(e watchdogmux.Event) {
	for _, a := range m.core.Handle(e) {
		switch a.Kind {
		case watchdogmux.Log:
			m.node.note("watchdog-mux", "%s", a.Text)
		case watchdogmux.Answer:
			told, err := ha.ParseTimeouts(a.Text)
			m.node.c.must(err)
			m.clients[a.Client].answer, m.clients[a.Client].timeout = a.Text, told.Client
		case watchdogmux.CloseClient:
			m.clients[a.Client] = nil
		case watchdogmux.Feed, watchdogmux.SyncJournal, watchdogmux.MarkActive, watchdogmux.UnmarkActive,
			watchdogmux.RefuseClient, watchdogmux.StopListening, watchdogmux.Disarm, watchdogmux.Exit:
		}
	}
	if m.core.Resetting() && !m.starved {
		m.starved = true
		if why, id := m.core.Reason(); why == expiry.Silent {
			m.expired = m.node.stacks[m.clients[id].process.name]
			m.node.c.observer.WatchdogExpired(m.node, m.clients[id].process)
		}
		m.node.c.loop.After(m.node.resetTime(m.timeouts.Device), func() {
			if m.node.mux == m && m.node.power {
				m.node.reset("reset by its watchdog")
			}
		})
	}
}

// look makes the core check for expired clients.
func (m *mux) look() {
	if m.node.mux == m && m.node.power {
		m.tell(watchdogmux.Event{Kind: watchdogmux.Tick})
	}
}

// muxClient is a connection to the multiplexer.
type muxClient struct {
	net.Conn // nil: methods that are not implemented are not used
	mux      *mux
	process  *process
	place    watchdogmux.ClientID
	open     bool
	timeout  ha.Epoch
	answer   string // not read yet
}

var errNoMux = errors.New("connect: no such file or directory")

// dial connects a process.
func (m *mux) dial(p *process) (net.Conn, error) {
	if m.core.Resetting() {
		return nil, errNoMux
	}
	for place, taken := range m.clients {
		if taken != nil {
			continue
		}
		c := &muxClient{mux: m, process: p, place: watchdogmux.ClientID(place), open: true, timeout: ha.DefaultTimeouts.Client}
		m.clients[place] = c
		m.tell(watchdogmux.Event{Kind: watchdogmux.Connect, Client: c.place, PID: int32(100*m.node.id + place)})
		c.lookLater()
		p.closers = append(p.closers, c.hangUp)
		return c, nil
	}
	return nil, errors.New("too many clients")
}

// lookLater schedules a check for when the client may have expired.
func (c *muxClient) lookLater() {
	n := c.mux.node
	n.c.loop.After(n.clocks.lasts(c.timeout)+time.Second, c.mux.look)
}

// Write sends a keep-alive, or the byte with which a client signs off.
func (c *muxClient) Write(b []byte) (int, error) {
	if !c.open || c.process.Dead() {
		return 0, os.ErrClosed
	}
	c.mux.tell(watchdogmux.Received(c.place, b)) // first, as the watchdog may just have expired
	c.mux.node.c.observer.UpdatesWatchdog(c.process)
	c.lookLater()
	return len(b), nil
}

// Read returns the answer of the multiplexer. On a busy machine it is sometimes late.
func (c *muxClient) Read(b []byte) (int, error) {
	if c.answer == "" || c.process.rand.IntN(lateAnswerOneIn) == 0 {
		return 0, os.ErrDeadlineExceeded
	}
	n := copy(b, c.answer)
	c.answer = ""
	return n, nil
}

const lateAnswerOneIn = 50

// SetReadDeadline does nothing, because Read does not wait.
func (c *muxClient) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline does nothing, because the multiplexer always reads.
func (c *muxClient) SetWriteDeadline(time.Time) error { return nil }

// Close ends the connection.
func (c *muxClient) Close() error {
	if !c.process.Dead() {
		c.mux.node.c.observer.ClosesWatchdog(c.process)
		c.hangUp()
	}
	return nil
}

// hangUp closes the connection when the process has ended, like the kernel.
func (c *muxClient) hangUp() {
	if c.open {
		c.open = false
		c.mux.tell(watchdogmux.Event{Kind: watchdogmux.HangUp, Client: c.place})
	}
}

// armed reports whether a process with this name is a client, or the node is about to
// be reset anyway.
func (m *mux) armed(name string) bool {
	if m.starved {
		return true
	}
	for _, c := range m.clients {
		if c != nil && c.process.name == name {
			return true
		}
	}
	return false
}

// watches reports whether a process is a client.
func (m *mux) watches(p *process) bool {
	return slices.ContainsFunc(m.clients, func(c *muxClient) bool { return c != nil && c.process == p })
}

// timeoutOf returns for how long a process may be silent.
func (m *mux) timeoutOf(p *process) ha.Epoch {
	for _, c := range m.clients {
		if c != nil && c.process == p {
			return c.timeout
		}
	}
	return ha.DefaultClientTimeout
}

// openWatchdog returns the watchdog of a daemon, with the same client that real daemons
// use.
func (p *process) openWatchdog() (*wdclient.Client, error) {
	p.enter()
	client, err := wdclient.Open(wdclient.Config{
		Dial:  func() (net.Conn, error) { return p.node.mux.dial(p) },
		Clock: p.node.clocks.up,
	})
	if err == nil {
		p.log("watchdog active")
	}
	return client, err
}
