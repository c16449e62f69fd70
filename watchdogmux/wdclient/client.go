// Package wdclient is the client of the watchdog multiplexer. Between Open and Close,
// the machine is reset if Update is not called for a minute, or for the time that
// Negotiate returns.
//
// It works with the multiplexer of this repository and with the C daemon. The C daemon
// feeds the device only in a second without any event, so a client that sends a
// keep-alive in every turn of a loop would make it reset the machine; see MinInterval.
package wdclient

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/watchdogmux/succession"
)

// DefaultPath is the socket of the multiplexer.
const DefaultPath = "/run/watchdog-mux.sock"

// MinInterval is the minimum time between two keep-alives. More frequent updates are
// not sent. It is far below the 60 seconds of the multiplexer, and far above the second
// that the C daemon needs. It does not apply once the multiplexer has answered Negotiate,
// which the C daemon never does: the last update of a grace period must not be dropped.
const MinInterval = 5 * time.Second

// ioTimeout limits how long a multiplexer that neither reads nor accepts can block its
// client.
const ioTimeout = time.Second

// Our multiplexer answers within milliseconds, the C daemon never. So Negotiate waits for
// answerWait once, and later calls only check for a late answer.
const (
	answerWait  = 100 * time.Millisecond
	answerCheck = time.Millisecond
)

const (
	keepAlive = 0
	askByte   = 0x80 // plus the least client timeout: asks for the timeouts of the node
	magicByte = 'V'  // last byte before the connection is closed: the client no longer needs a watchdog
)

// ErrClosed is returned by a client after Close.
var ErrClosed = errors.New("watchdog is closed")

// Config says how to reach the multiplexer. Empty fields mean the real multiplexer.
type Config struct {
	Path  string                   // of the socket, DefaultPath
	Dial  func() (net.Conn, error) // connects; nil: to the socket at Path
	Clock func() time.Duration     // monotonic, with any start
	// OnReconnect is called after a reconnect, with the error that broke the old
	// connection.
	OnReconnect func(lost error)
	// Role lets a successor take the place of this client if the process dies, see [Inherit].
	Role succession.Role
	// DialSuccessor connects for [Inherit]; nil: to the socket at Path.
	DialSuccessor func() (net.Conn, error)
}

func (c *Config) complete() {
	if c.Path == "" {
		c.Path = DefaultPath
	}
	if c.Dial == nil {
		c.Dial = c.dialNew
	}
	if c.DialSuccessor == nil {
		c.DialSuccessor = c.dialSuccessor
	}
	if c.Clock == nil {
		start := time.Now()
		c.Clock = func() time.Duration { return time.Since(start) }
	}
}

// Client is an active client of the multiplexer. It is not safe for concurrent use.
type Client struct {
	config Config
	conn   net.Conn
	sent   time.Duration
	lost   error // why conn can no longer be used
	closed bool

	inherited bool // the last keep-alive is that of a predecessor

	asked    ha.Seconds  // the least client timeout that was asked for on conn; 0: none
	timeouts ha.Timeouts // the answer; zero: none yet
}

// Open connects, which activates the watchdog: if the process ends without Close, the
// machine is reset, unless a successor takes over in time.
func Open(config Config) (*Client, error) {
	config.complete()
	c := &Client{config: config}
	if err := c.connect(); err != nil {
		return nil, fmt.Errorf("unable to open watchdog socket: %w", err)
	}
	return c, nil
}

func (c *Client) connect() error {
	conn, err := c.config.Dial()
	if err != nil {
		return err
	}
	// Connecting counts as a keep-alive.
	c.conn, c.sent, c.lost = conn, c.config.Clock(), nil
	c.asked, c.timeouts = 0, ha.Timeouts{}
	return nil
}

// Negotiate asks for the timeouts of the node, with a client timeout of at least so many
// seconds, up to the default. It returns false while it does not know which ones apply.
func (c *Client) Negotiate(least ha.Seconds) (ha.Timeouts, bool) {
	if c.closed || c.lost != nil {
		return ha.Timeouts{}, false
	}
	least = max(min(least, ha.DefaultClientTimeout), c.asked, 1)
	if c.timeouts.Client < least {
		c.ask(least)
	}
	if c.timeouts.Client < least {
		return ha.Timeouts{}, false
	}
	return c.timeouts, true
}

// ask notes the answer of the multiplexer, if there is one. If the connection is broken, the
// next Update reports that.
func (c *Client) ask(least ha.Seconds) {
	wait := answerCheck
	if c.asked < least && c.write(askByte+byte(least)) == nil {
		c.asked, wait = least, answerWait
	}
	_ = c.readAnswers(wait)
}

// readAnswers notes what the multiplexer has sent, or sends within the given time.
func (c *Client) readAnswers(wait time.Duration) error {
	if err := c.conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return err
	}
	var answers [4096]byte // each line is sent in one piece, and late ones may have queued up
	n, err := c.conn.Read(answers[:])
	for line := range strings.Lines(string(answers[:n])) {
		if t, err := ha.ParseTimeouts(line); err == nil { // an answer that we do not understand is none
			c.timeouts = t
		}
		if silence, ok := succession.ParseSilence(line); ok && c.inherited {
			c.sent = c.config.Clock() - silence
		}
	}
	return err
}

// Update sends a keep-alive, unless MinInterval holds it back. If
// the connection was lost, this call and all later ones try to connect again. A
// restarted multiplexer then protects the machine again. If the old multiplexer has
// already given up on the lost connection, the machine is reset in any case. After an
// error, either the machine will be reset, or there is no multiplexer and nothing
// protects it.
func (c *Client) Update() error {
	if c.closed {
		return ErrClosed
	}
	now := c.config.Clock()
	if c.lost == nil {
		mayBeCDaemon := c.timeouts.Client == 0 && !c.inherited
		if mayBeCDaemon && now-c.sent < MinInterval {
			return nil
		}
		c.inherited = false
		err := c.write(keepAlive)
		if err == nil {
			c.sent = now
			return nil
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			// The multiplexer runs but does not read. A new connection would only be
			// one more client for it.
			return fmt.Errorf("watchdog update failed: %w", err)
		}
		c.lost = err
		_ = c.conn.Close()
	}
	lost := c.lost
	if err := c.connect(); err != nil {
		return fmt.Errorf("watchdog update failed: %w (and no new connection: %w)", lost, err)
	}
	if c.config.OnReconnect != nil {
		c.config.OnReconnect(lost)
	}
	return nil
}

// Sent returns when the last keep-alive was sent, by the clock of the configuration.
func (c *Client) Sent() time.Duration { return c.sent }

// Close signs off and closes the connection. It does not wait for MinInterval. After an
// error the machine may be reset.
func (c *Client) Close() error {
	if c.closed {
		return ErrClosed
	}
	c.closed = true
	err := c.lost
	if err == nil {
		err = errors.Join(c.write(magicByte), c.conn.Close())
	}
	if err != nil {
		return fmt.Errorf("watchdog close failed: %w", err)
	}
	return nil
}

func (c *Client) write(b byte) error {
	if err := c.conn.SetWriteDeadline(time.Now().Add(ioTimeout)); err != nil {
		return err
	}
	_, err := c.conn.Write([]byte{b})
	return err
}
