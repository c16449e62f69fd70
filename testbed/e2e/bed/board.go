package bed

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"pveha/watchdogmux"
	"pveha/watchdogmux/watchdog"
)

// boardInside is the path of the board's socket inside a node.
const (
	boardInside = "/srv/board"
	boardSocket = "power"
	// boardDouble is a file beside the socket. It exists if the board counts double.
	boardDouble = "double"
)

// boardDisarm is the message from the node that stops its board. Any other byte is a
// keep-alive, and is the timeout in seconds.
const boardDisarm = 0

// board is the watchdog hardware of a node. It runs outside the node, and cuts the
// power if it was armed and not fed within the timeout, for whatever reason.
type board struct {
	listener net.Listener
	cut      func()
	dir      string

	mu    sync.Mutex
	timer *time.Timer
	fired time.Time
	dead  bool // until the next power cycle
}

// newBoard listens in a directory that is visible inside the node. cut is called when the
// watchdog expires.
func newBoard(dir string, cut func()) (*board, error) {
	path := filepath.Join(dir, boardSocket)
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	listener, err := (&net.ListenConfig{}).Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, err
	}
	b := &board{listener: listener, cut: cut, dir: dir}
	go b.serve()
	return b, nil
}

func (b *board) serve() {
	for {
		conn, err := b.listener.Accept()
		if err != nil {
			return
		}
		go b.read(conn)
	}
}

func (b *board) read(conn net.Conn) {
	defer conn.Close()
	var buffer [64]byte
	for {
		n, err := conn.Read(buffer[:])
		for _, c := range buffer[:n] {
			b.take(c)
		}
		if err != nil {
			return
		}
	}
}

func (b *board) take(c byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.timer != nil {
		b.timer.Stop()
		b.timer = nil
	}
	if c != boardDisarm && !b.dead {
		timeout := time.Duration(c) * time.Second
		if countsDouble(b.dir) {
			timeout *= 2
		}
		b.timer = time.AfterFunc(timeout, b.fire)
	}
}

// countDouble makes the board an iTCO_wdt of version 2, which resets at the second expiry
// of its timer. That was seen with Linux 6.12 on QEMU's q35.
func (b *board) countDouble() error {
	return os.WriteFile(filepath.Join(b.dir, boardDouble), nil, 0o644)
}

func countsDouble(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, boardDouble))
	return err == nil
}

func (b *board) fire() {
	b.mu.Lock()
	b.timer, b.fired = nil, time.Now()
	b.mu.Unlock()
	b.cut()
}

// reset disarms the device, like a power cycle.
func (b *board) reset() { b.disarm(false) }

// disarm stops the device. A dead one cannot be started again.
func (b *board) disarm(dead bool) {
	b.mu.Lock()
	b.dead = dead
	b.mu.Unlock()
	b.take(boardDisarm)
}

// lastFired returns when the watchdog last cut the power, or zero.
func (b *board) lastFired() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.fired
}

func (b *board) close() error {
	b.reset()
	return b.listener.Close()
}

// boardDevice is the watchdog device inside the node.
type boardDevice struct {
	conn    net.Conn
	timeout time.Duration
}

func openBoardDevice() (watchdogmux.Device, error) {
	conn, err := (&net.Dialer{}).DialContext(context.Background(), "unix", filepath.Join(boardInside, boardSocket))
	if err != nil {
		return nil, err
	}
	d := &boardDevice{conn: conn, timeout: watchdogmux.DeviceTimeout}
	err = d.KeepAlive()
	return d, err
}

func (d *boardDevice) Info() watchdog.Info {
	info := watchdog.Info{
		Identity: "Software Watchdog",
		Features: watchdog.FeatureSetTimeout | watchdog.FeatureMagicClose | watchdog.FeatureKeepAlive,
		NoWayOut: watchdog.No,
	}
	if countsDouble(boardInside) {
		info.Identity, info.Firmware = "iTCO_wdt", 2
	}
	return info
}

func (d *boardDevice) SetTimeout(timeout time.Duration) (time.Duration, error) {
	d.timeout = timeout
	return timeout, nil
}

func (d *boardDevice) KeepAlive() error { return d.write(byte(d.timeout / time.Second)) }

func (d *boardDevice) Disarm() error {
	return errors.Join(d.write(boardDisarm), d.Close())
}

func (d *boardDevice) Close() error {
	if err := d.conn.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

func (d *boardDevice) write(c byte) error {
	_, err := d.conn.Write([]byte{c})
	return err
}
