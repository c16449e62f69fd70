package watchdogmux

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/testbed/kit/await"
	"pveha/watchdogmux/expiry"
)

func TestServerReportsTheFirstReasonToStop(t *testing.T) {
	self := expiry.Program(int32(os.Getpid()))
	require.NotEmpty(t, self)
	for want, end := range map[string]func(*bench, *net.UnixConn){
		"silent " + self: func(b *bench, _ *net.UnixConn) { b.pass(61 * time.Second) },
		"died " + self:   func(b *bench, conn *net.UnixConn) { require.NoError(b, conn.Close()) },
		"terminated":     func(*bench, *net.UnixConn) {},
		"": func(b *bench, conn *net.UnixConn) {
			b.send(conn, "V")
			require.NoError(b, conn.Close())
		},
	} {
		b, reported := newBench(t, 2), ""
		b.Expired = func(why expiry.Why, program string) { reported += string(why) + " " + program }
		end(b, b.connect())
		b.Signal(Terminate)
		b.Server.Run()
		require.Equal(t, want, strings.TrimSpace(reported))
	}
}

func TestCoreNamesTheClientThatExpired(t *testing.T) {
	s := newScript(t, CoreConfig{MaxClients: 3})
	s.dispatch(Event{Kind: Connect, Client: 1})
	s.ticks(30 * time.Second)
	s.dispatch(Event{Kind: Connect, Client: 0})
	s.dispatch(Event{Kind: Connect, Client: 2})
	s.ticks(31 * time.Second)
	s.dispatch(Event{Kind: Disconnect, Client: 2})
	why, id := s.core.Reason()
	require.Equal(t, expiry.Silent, why)
	require.Equal(t, ClientID(1), id)
}

// The daemon closes the device itself: a thread that hangs on the disk would keep it open.
func TestDaemonThatIsStoppedWithAClientLeavesARecord(t *testing.T) {
	device := softwareWatchdog()
	d := newTestDaemon(t, device)
	d.Expiry = filepath.Join(d.dir, expiry.File)
	d.Getenv = func(key string) string {
		if key != "NOTIFY_SOCKET" {
			return ""
		}
		conn, err := net.Dial("unix", d.Socket) // the socket is there, and no round has run
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		d.Signals <- unix.SIGTERM
		return ""
	}
	require.Zero(t, d.Run())
	require.True(t, device.closed)
	require.False(t, device.disarmed)
	var r expiry.Record
	await.True(t, "the record", func() bool {
		r, _ = expiry.Read(d.Expiry)
		return r.Why == expiry.Terminated
	})
	require.Equal(t, DeviceTimeout, r.Due.Sub(r.Time))
}
