package cluster

import (
	"cmp"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/scenario"
	"pveha/watchdogmux"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/succession"
	"pveha/watchdogmux/wdclient"
)

// mux is the watchdog multiplexer of a node: the real core, with a device that resets
// the node.
//
// The real multiplexer checks its clients every half a second. Here it does so when a
// client sends something, and when one may have expired, which has the same effect.
type mux struct {
	node      *Node
	core      *watchdogmux.Core
	clients   []*muxClient          // by slot
	vacant    map[string]*muxClient // by daemon: the clients that have died, and whose place is kept
	absent    bool                  // its process does not run
	Resetting bool
	Expired   scenario.Stack // the stack of the daemon whose watchdog expired
	timeouts  ha.Timeouts
}

// muxClients is the maximum number of clients. A node has two.
const muxClients = 16

func newMux(n *Node) *mux {
	m := &mux{node: n, clients: make([]*muxClient, muxClients), vacant: map[string]*muxClient{}}
	m.timeouts = cmp.Or(n.Watchdog, ha.DefaultTimeouts)
	m.core = watchdogmux.NewCore(watchdogmux.CoreConfig{MaxClients: muxClients, Timeouts: n.believed()})
	m.send(watchdogmux.Event{Kind: watchdogmux.Tick})
	return m
}

// send passes an event to the core, after the tick that would have come shortly before.
func (m *mux) send(e watchdogmux.Event) {
	now := m.node.Clocks.Up()
	m.handle(watchdogmux.Event{Kind: watchdogmux.Tick, At: now - watchdogmux.TickInterval/2})
	e.At = now
	m.handle(e)
}

func (m *mux) handle(e watchdogmux.Event) {
	for _, a := range m.core.Handle(e) {
		switch a.Kind {
		case watchdogmux.Log:
			m.node.logf("watchdog-mux", "%s", a.Text)
		case watchdogmux.Answer:
			m.clients[a.Client].receive(a.Text)
		case watchdogmux.CloseClient:
			m.clients[a.Client] = nil
		case watchdogmux.Feed, watchdogmux.SyncJournal, watchdogmux.MarkActive, watchdogmux.UnmarkActive,
			watchdogmux.RefuseClient, watchdogmux.StopListening, watchdogmux.Disarm, watchdogmux.Exit,
			watchdogmux.MarkRole, watchdogmux.UnmarkRole:
		}
	}
	if m.core.Resetting() && !m.Resetting {
		m.Resetting = true
		if why, id := m.core.Reason(); why == expiry.Silent {
			m.Expired = m.node.Stacks[m.clients[id].process.Name]
			m.node.Cluster.Observer.WatchdogExpired(m.node, m.clients[id].process)
		}
		m.node.Cluster.Loop.After(m.node.resetTime(m.timeouts.Device), func() {
			if m.node.Mux == m && m.node.Power && m.node.Driver().Resets() {
				m.node.reset("reset by its watchdog")
			}
		})
	}
}

// look makes the core check for expired clients.
func (m *mux) look() {
	if m.node.Mux == m && m.node.Power {
		m.send(watchdogmux.Event{Kind: watchdogmux.Tick})
	}
}

// muxClient is a connection to the multiplexer.
type muxClient struct {
	net.Conn     // nil: methods that are not implemented are not used
	mux          *mux
	process      *Process
	place        watchdogmux.ClientID
	open         bool
	timeout      ha.Seconds
	answer       string // not read yet
	last         byte   // of those sent
	predecessors []*Process
	hasSent      bool
}

// receive queues an answer of the multiplexer.
func (c *muxClient) receive(answer string) {
	c.answer += answer
	for line := range strings.Lines(answer) {
		if reported, err := ha.ParseTimeouts(line); err == nil {
			c.timeout = reported.Client
		}
	}
}

// covers reports whether this is the place of a process, or was until it died.
func (c *muxClient) covers(p *Process) bool {
	return c != nil && (c.process == p || slices.Contains(c.predecessors, p))
}

var errNoMux = errors.New("connect: no such file or directory")

// dial connects a process.
func (m *mux) dial(p *Process, claim succession.Claim) (net.Conn, error) {
	if m.absent {
		return nil, errNoMux
	}
	dead := m.vacant[p.Name]
	if claim.Successor && dead == nil {
		return nil, wdclient.ErrNoPredecessor
	}
	m.look()
	if m.core.Resetting() {
		return nil, errNoMux
	}
	for place, taken := range m.clients {
		if taken != nil {
			continue
		}
		c := &muxClient{mux: m, process: p, place: watchdogmux.ClientID(place), open: true, timeout: ha.DefaultTimeouts.Client}
		m.clients[place] = c
		if claim.Successor {
			c.predecessors = slices.Concat(dead.predecessors, []*Process{dead.process})
			delete(m.vacant, p.Name)
		}
		m.send(watchdogmux.Event{Kind: watchdogmux.Connect, Client: c.place, PID: int32(100*m.node.ID + place), Claim: claim})
		c.lookLater()
		p.Closers = append(p.Closers, c.disconnect)
		return c, nil
	}
	return nil, errors.New("too many clients")
}

// lookLater schedules a check for when the client may have expired.
func (c *muxClient) lookLater() {
	n := c.mux.node
	n.Cluster.Loop.After(n.Clocks.lasts(c.timeout)+time.Second, c.mux.look)
}

// Write sends a keep-alive, or the byte with which a client signs off.
func (c *muxClient) Write(b []byte) (int, error) {
	if !c.open || c.process.Dead() {
		return 0, os.ErrClosed
	}
	c.last, c.hasSent = b[len(b)-1], true
	c.mux.send(watchdogmux.Received(c.place, b)) // first, as the watchdog may just have expired
	c.mux.node.Cluster.Observer.UpdatesWatchdog(c.process)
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

// signOff is the last byte of a client that closes its watchdog.
const signOff = 'V'

// Close ends the connection.
func (c *muxClient) Close() error {
	if c.process.Dead() {
		return nil
	}
	if c.last == signOff {
		c.mux.node.Cluster.Observer.ClosesWatchdog(c.process)
	}
	c.disconnect()
	return nil
}

// disconnect closes the connection when the process has ended, like the kernel.
func (c *muxClient) disconnect() {
	if c.open {
		c.open = false
		c.mux.send(watchdogmux.Event{Kind: watchdogmux.Disconnect, Client: c.place})
		if c.last != signOff && !c.mux.Resetting {
			c.mux.vacant[c.process.Name] = c
		}
	}
}

// Armed reports whether a process with this name is a client or has left its place vacant, or the node is
// about to be reset anyway.
func (m *mux) Armed(name string) bool {
	if m.Resetting || m.vacant[name] != nil {
		return true
	}
	for _, c := range m.clients {
		if c != nil && c.process.Name == name {
			return true
		}
	}
	return false
}

// watches reports whether the watchdog of a process is open.
func (m *mux) watches(p *Process) bool {
	return m.vacant[p.Name].covers(p) || slices.ContainsFunc(m.clients, func(c *muxClient) bool { return c.covers(p) })
}

// HasInheritedDeadline reports whether a process has taken over a watchdog, and never updated it.
func (m *mux) HasInheritedDeadline(p *Process) bool {
	return slices.ContainsFunc(m.clients, func(c *muxClient) bool { return c.covers(p) && c.predecessors != nil && !c.hasSent })
}

// TimeoutsOf returns the timeouts of the node, with the client timeout that a process has negotiated.
func (m *mux) TimeoutsOf(p *Process) ha.Timeouts {
	t := m.timeouts
	t.Client = ha.DefaultClientTimeout
	for _, c := range m.clients {
		if c != nil && c.process == p {
			t.Client = c.timeout
		}
	}
	return t
}

// openWatchdog returns the watchdog of a daemon, with the same client that real daemons
// use.
func (p *Process) openWatchdog() (*wdclient.Client, error) {
	p.enter()
	client, err := wdclient.Open(p.watchdogConfig())
	if err == nil {
		p.Printf("watchdog active")
	}
	return client, err
}

func (p *Process) watchdogConfig() wdclient.Config {
	var role succession.Role
	if p.Host.Stacks[p.Name] == scenario.Native {
		role = succession.Role(p.Name)
	}
	return wdclient.Config{
		Dial:          func() (net.Conn, error) { return p.Host.Mux.dial(p, succession.Claim{Role: role}) },
		DialSuccessor: func() (net.Conn, error) { return p.Host.Mux.dial(p, succession.Claim{Role: role, Successor: true}) },
		Clock:         p.Host.Clocks.Up,
	}
}
