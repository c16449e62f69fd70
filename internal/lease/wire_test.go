package lease_test

import (
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/watchdogmux/wdclient"
)

// wire is a multiplexer of this release with the default timeouts, and the daemon's clock.
type wire struct {
	*wdclient.Client
	now, heard, due ha.Instant
	asked           bool
}

type wireConn struct {
	net.Conn
	w *wire
}

func (c wireConn) SetWriteDeadline(time.Time) error { return nil }
func (c wireConn) SetReadDeadline(time.Time) error  { return nil }
func (c wireConn) Write(b []byte) (int, error) {
	if b[0] == 0 {
		c.w.heard = c.w.now
	}
	c.w.asked = c.w.asked || b[0] > 0x80
	return len(b), nil
}

func (c wireConn) Read(b []byte) (int, error) {
	if !c.w.asked {
		return 0, os.ErrDeadlineExceeded
	}
	c.w.asked = false
	return copy(b, ha.DefaultTimeouts.String()+"\n"), nil
}

func (w *wire) Monotonic() ha.Instant          { return w.now }
func (w *wire) Sleep(s int64)                  { w.SleepUntil(w.now.Add(ha.Seconds(s))) }
func (w *wire) Close() error                   { return nil }
func (w *wire) Fed() ha.Instant                { return ha.Instant(w.Sent() / time.Second) }
func (w *wire) Negotiate() (ha.Timeouts, bool) { return w.Client.Negotiate(15) }
func (w *wire) UpdateAt(t ha.Instant)          { w.due = t }
func (w *wire) SleepUntil(t ha.Instant) bool {
	for w.now < t {
		if w.now++; w.now == w.due { // as node/watchdogtimer.go does
			_ = w.Update()
		}
	}
	return false
}

func (w *wire) OpenWatchdog() (_ ha.Watchdog, err error) {
	w.Client, err = wdclient.Open(wdclient.Config{
		Dial:  func() (net.Conn, error) { return wireConn{w: w}, nil },
		Clock: func() time.Duration { return time.Duration(w.now) * time.Second },
	})
	return w, err
}

// Without quorum a refresh fails at once, and the LRM then calls UpdateInGrace every second.
func TestWholeGracePeriod(t *testing.T) {
	w, quorate := &wire{now: 1000}, true
	l := lease.New(w, lease.Config{Refresh: func() bool { return quorate }, Grace: ha.DefaultGrace, Complain: t.Logf})
	for range 3 {
		require.NoError(t, l.Take())
		w.Sleep(10)
	}
	refreshed := w.now - 10
	quorate = false
	require.ErrorIs(t, l.Take(), lease.ErrRefused)
	for range 20 {
		w.Sleep(1)
		l.UpdateInGrace()
	}
	require.EqualValues(t, ha.DefaultGrace-1, w.heard.Sub(refreshed), "from the last refresh to the last keep-alive")
	w.SleepUntil(w.heard + ha.DefaultClientTimeout + 2)
	require.True(t, l.Expired(), "the multiplexer has given up, so the lease must not take the lock again")
}
