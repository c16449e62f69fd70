package wdclient

import (
	"errors"
	"fmt"
	"net"
	"os"

	"pveha/internal/ha"
	"pveha/watchdogmux/succession"
)

// ErrNoPredecessor means that the multiplexer keeps no place for the role.
var ErrNoPredecessor = errors.New("no watchdog was left open")

// Inherit takes the place of a client with the same [Config.Role] that has died. Unlike [Open], it does not restart
// the timeout: [Client.Sent] is the last keep-alive of the predecessor.
func Inherit(config Config) (*Client, error) {
	config.complete()
	conn, err := config.DialSuccessor()
	if err != nil {
		return nil, err
	}
	// If the answer is late, this time is too recent. The daemon then expects its reset later
	// than it comes, which is the safe side.
	c := &Client{config: config, conn: conn, sent: config.Clock(), inherited: true}
	if err := c.readAnswers(ioTimeout); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		_ = conn.Close()
		return nil, fmt.Errorf("watchdog-mux has refused: %w", err)
	}
	return c, nil
}

// Timeouts returns the timeouts that the multiplexer has reported last, or zero. It does not ask for them.
func (c *Client) Timeouts() ha.Timeouts { return c.timeouts }

// PlaceIsKept reports whether a successor can take over if this process dies.
func (c *Client) PlaceIsKept() bool { return !c.closed && c.lost == nil && c.config.hasPlace() }

// Abandon closes the connection without signing off and without waiting for a successor. The machine is reset.
func (c *Client) Abandon() {
	if !c.closed && c.lost == nil {
		_ = c.write(succession.AbandonByte) // without it, the reset comes when the timeout has passed
		_ = c.conn.Close()
	}
	c.closed = true
}

func (c Config) hasPlace() bool {
	_, err := os.Stat(c.Role.Marker(c.Path))
	return c.Role != "" && err == nil
}

func (c Config) dialNew() (net.Conn, error) { return c.dial(succession.Claim{Role: c.Role}) }

func (c Config) dialSuccessor() (net.Conn, error) {
	if !c.hasPlace() {
		return nil, ErrNoPredecessor
	}
	return c.dial(succession.Claim{Role: c.Role, Successor: true})
}

func (c Config) dial(claim succession.Claim) (net.Conn, error) {
	dialer := net.Dialer{Timeout: ioTimeout}
	if claim.Role != "" {
		dialer.LocalAddr = &net.UnixAddr{Net: "unix", Name: claim.Address()}
	}
	return dialer.Dial("unix", c.Path)
}
