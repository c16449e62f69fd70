package wdclient_test

import (
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/watchdogmux/wdclient"
)

func TestProbe(t *testing.T) {
	t.Chdir(t.TempDir()) // the path of a socket must be short
	const path = "mux.sock"
	require.ErrorIs(t, wdclient.Probe(path), wdclient.ErrNoMultiplexer)

	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	require.NoError(t, err)
	require.NoError(t, wdclient.Probe(path))
	require.NoError(t, listener.SetDeadline(time.Now().Add(10*time.Millisecond)))
	_, err = listener.Accept()
	require.ErrorIs(t, err, os.ErrDeadlineExceeded, "the probe has made no connection")

	listener.SetUnlinkOnClose(false)
	require.NoError(t, listener.Close())
	require.ErrorIs(t, wdclient.Probe(path), wdclient.ErrNoMultiplexer, "a killed multiplexer leaves its socket behind")
}
