package watchdogmux

import (
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/succession"
	"pveha/watchdogmux/wdclient"
)

func TestVacantPlaceKeepsItsDeadline(t *testing.T) {
	c := NewCore(CoreConfig{MaxClients: 2, Timeouts: ha.FastTimeouts})
	c.Handle(Event{Kind: Connect, Claim: succession.Claim{Role: succession.LRM}})
	c.Handle(Received(0, []byte{askByte + 20}))
	c.Handle(Event{Kind: Disconnect, At: 5 * time.Second})

	otherRole := Event{Kind: Connect, Claim: succession.Claim{Role: succession.CRM, Successor: true}}
	require.Contains(t, c.Handle(otherRole), Action{Kind: RefuseClient})
	successor := Event{Kind: Connect, At: 7 * time.Second, Client: 1, Claim: succession.Claim{Role: succession.LRM, Successor: true}}
	require.Contains(t, c.Handle(successor), Action{Kind: Answer, Client: 1, Text: "silent for 7000 ms\ngrace 0 s, client 20 s, device 5 s\n"})
	c.Handle(Event{Kind: Disconnect, At: 9 * time.Second, Client: 1})

	c.Handle(Event{Kind: Tick, At: 20 * time.Second})
	require.False(t, c.Resetting())
	c.Handle(Event{Kind: Tick, At: 20*time.Second + TickInterval})
	why, _ := c.Reason()
	require.Equal(t, expiry.Died, why)
	require.Equal(t, succession.LRM, c.DeadRole())
	require.Contains(t, c.Handle(successor), Action{Kind: RefuseClient, Client: 1}, "it is too late")
}

func TestSuccessionOverTheSocket(t *testing.T) {
	d := newTestDaemon(t, softwareWatchdog())
	exit := make(chan int)
	go func() { exit <- d.Run() }()
	config := wdclient.Config{Path: d.Socket, Role: succession.LRM}

	dialer := net.Dialer{LocalAddr: &net.UnixAddr{Net: "unix", Name: succession.Claim{Role: config.Role}.Address()}}
	await.True(t, "a client that dies", func() bool {
		conn, err := dialer.Dial("unix", d.Socket)
		return err == nil && conn.Close() == nil
	})
	var successor *wdclient.Client
	await.True(t, "its successor", func() bool {
		successor, _ = wdclient.Inherit(config)
		return successor != nil
	})
	require.True(t, successor.PlaceIsKept())
	require.NoError(t, successor.Close())

	d.Signals <- unix.SIGTERM
	require.Zero(t, <-exit)
	require.NoDirExists(t, d.Marker)
	require.NoDirExists(t, config.Role.Marker(d.Socket))
}

func TestSuccessorDoesNotConnectToAnotherMultiplexer(t *testing.T) {
	config := wdclient.Config{Path: filepath.Join(t.TempDir(), "socket"), Role: succession.LRM}
	listener, err := net.Listen("unix", config.Path)
	require.NoError(t, err)
	defer listener.Close()

	client, err := wdclient.Open(config)
	require.NoError(t, err)
	defer client.Close()
	require.False(t, client.PlaceIsKept())
	_, err = wdclient.Inherit(config)
	require.ErrorIs(t, err, wdclient.ErrNoPredecessor)
}
