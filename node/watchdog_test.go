package node_test

import (
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/nodes"
	"pveha/watchdogmux/wdclient"
)

// multiplexer answers a request for a client timeout as watchdogmux/core.go does.
type multiplexer struct {
	net.Conn
	timeouts ha.Timeouts
	isAsked  bool
}

func (*multiplexer) SetWriteDeadline(time.Time) error { return nil }
func (*multiplexer) SetReadDeadline(time.Time) error  { return nil }

func (m *multiplexer) Write(b []byte) (int, error) {
	if b[0] > 0x80 {
		m.isAsked = true
		m.timeouts.Client = max(m.timeouts.Client, ha.Seconds(b[0]-0x80))
	}
	return len(b), nil
}

func (m *multiplexer) Read(b []byte) (int, error) {
	if !m.isAsked {
		return 0, os.ErrDeadlineExceeded
	}
	m.isAsked = false
	return copy(b, m.timeouts.String()+"\n"), nil
}

func TestTimeoutsAreOutdatedIfARestartWouldChangeThem(t *testing.T) {
	for name, test := range map[string]struct {
		configured ha.Timeouts
		tokens     []int // in ms
		outdated   bool
	}{
		"unchanged":                     {ha.FastTimeouts, []int{9000, 9000}, false},
		"raised, which is followed":     {ha.FastTimeouts, []int{3000, 9000}, false},
		"raised, needs a grace period":  {ha.FastTimeouts, []int{3000, 25000}, true},
		"always needed a grace period":  {ha.FastTimeouts, []int{25000, 25000}, false},
		"lowered":                       {ha.FastTimeouts, []int{9000, 3000}, true},
		"raised and lowered":            {ha.FastTimeouts, []int{3000, 9000, 3000}, true},
		"lowered, but the defaults fit": {ha.DefaultTimeouts, []int{9000, 3000}, false},
	} {
		t.Run(name, func(t *testing.T) {
			ipc := &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{}}
			n, _ := answering(t, ipc)
			require.False(t, n.HasOutdatedTimeouts(), "without a watchdog")
			client, err := wdclient.Open(wdclient.Config{Dial: func() (net.Conn, error) { return &multiplexer{timeouts: test.configured}, nil }})
			require.NoError(t, err)
			watchdog := n.Watchdog(client)
			for _, token := range test.tokens {
				ipc.Files["corosync.conf"] = fmt.Sprintf("totem {\n  token: %d\n}\nnodelist {\n  node {\n    name: node1\n    nodeid: 1\n  }\n}\n", token)
				_, answered := watchdog.Negotiate()
				require.True(t, answered)
			}
			require.Equal(t, test.outdated, n.HasOutdatedTimeouts())
		})
	}
}
