package remains

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestDiscardOrphans(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		server, err := net.Listen("tcp", address)
		if errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.EAFNOSUPPORT) {
			continue // IPv6 is switched off
		}
		require.NoError(t, err)
		t.Cleanup(func() { _ = server.Close() })
		conn, err := net.Dial("tcp", server.Addr().String())
		require.NoError(t, err)
		peers, err := peersOf(os.Getpid())
		require.NoError(t, err)
		tracker := &Tracker{Dir: t.TempDir()}
		require.NoError(t, tracker.Add("vm:100", Instance{Peers: peers}))
		require.NoError(t, conn.SetWriteDeadline(time.Now().Add(50*time.Millisecond)))
		for err == nil { // the server reads nothing
			_, err = conn.Write(make([]byte, 1<<20))
		}
		require.NoError(t, conn.Close())
		left, err := tracker.Check("vm:100")
		require.NoError(t, err)
		require.Contains(t, left, "unsent data")

		err = tracker.DiscardOrphans("vm:100")
		refused := errors.Is(err, unix.EPERM) || errors.Is(err, unix.EOPNOTSUPP) // without root or CONFIG_INET_DIAG_DESTROY
		require.True(t, err == nil || refused, "%v", err)
		left, err = tracker.Check("vm:100")
		require.NoError(t, err)
		require.Equal(t, canDestroyOrphans(kernelRelease()) && !refused, left == "", left)
	}
}

func TestKernelsThatDestroyOrphans(t *testing.T) {
	for release, want := range map[string]bool{"6.8.12-9-pve": false, "6.14.8-2-pve": true, "7.0.2-1-pve": true, "": false} {
		require.Equal(t, want, canDestroyOrphans(release), release)
	}
}

func TestCephMonitorsAreNoPeers(t *testing.T) {
	const port3300, port6789, port6800 = "0100000A:0CE4", "0100000A:1A85", "0100000A:1A90"
	for peer, want := range map[string]bool{port3300: true, port6789: true, port6800: false} {
		require.Equal(t, want, connection{peer: peer}.toCephMonitor(), peer)
	}
}
