package watchdogmux

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
	"pveha/watchdogmux/wdclient"
	"pveha/watchdogmux/wdconfig"
)

// asked returns a core with one client that has sent a byte, and the actions for that byte.
func asked(config CoreConfig, asks bool) (*Core, []Action) {
	config.MaxClients, config.Timeouts = 1, ha.FastTimeouts
	c := NewCore(config)
	c.Handle(Event{Kind: Connect})
	actions := c.Handle(Event{Kind: Bytes, Asks: asks})
	return c, actions
}

func TestNegotiation(t *testing.T) {
	t.Run("only a client that asks gets the short timeout", func(t *testing.T) {
		for asks, timeout := range map[bool]time.Duration{true: 15 * time.Second, false: time.Minute} {
			c, actions := asked(CoreConfig{}, asks)
			require.Equal(t, asks, slices.Contains(actions, Action{Kind: Answer, Text: "grace 0 s, client 15 s, device 5 s\n"}))
			c.Handle(Event{Kind: Tick, At: timeout})
			require.False(t, c.Resetting())
			c.Handle(Event{Kind: Tick, At: timeout + TickInterval})
			require.True(t, c.Resetting())
		}
	})

	t.Run("no timeout is guaranteed with a device that stops on close", func(t *testing.T) {
		_, actions := asked(CoreConfig{StopsOnClose: true}, true)
		require.Empty(t, actions)
	})

	t.Run("stop does not delay a guaranteed reset", func(t *testing.T) {
		c, _ := asked(CoreConfig{}, true)
		c.Handle(Event{Kind: Tick, At: 16 * time.Second})
		require.NotContains(t, c.Handle(Event{Kind: Terminate, At: 20 * time.Second}), Action{Kind: Exit})
	})

	t.Run("client gets at least what it asks for", func(t *testing.T) {
		c, _ := asked(CoreConfig{}, false)
		for _, step := range []struct {
			least  byte
			answer ha.Seconds // 0: none
		}{{3, 15}, {29, 29}, {29, 0}, {20, 0}, {127, 60}} {
			var want []Action
			if step.answer != 0 {
				want = []Action{{Kind: Answer, Text: ha.Timeouts{Client: step.answer, Device: 5}.String() + "\n"}}
			}
			require.ElementsMatch(t, want, c.Handle(Received(0, []byte{askByte + step.least})), step)
		}
	})

	t.Run("question is no keep alive", func(t *testing.T) {
		for data, expires := range map[string]bool{"\x94": true, "\x00\x94": false} {
			c, _ := asked(CoreConfig{}, true)
			c.Handle(Event{Kind: Tick, At: 10 * time.Second})
			e := Received(0, []byte(data))
			e.At = 10*time.Second + TickInterval
			c.Handle(e)
			c.Handle(Event{Kind: Tick, At: 21 * time.Second})
			require.Equal(t, expires, c.Resetting(), "%q", data)
		}
	})

	t.Run("earlier release gets no guarantee", func(t *testing.T) {
		c, _ := asked(CoreConfig{}, false)
		require.Empty(t, c.Handle(Received(0, []byte("?"))))
	})
}

// The client learns what really applies, not what was configured.
func TestTimeoutsAreReadBack(t *testing.T) {
	for profile, want := range map[string]ha.Timeouts{"fast": {Client: 15, Device: 8}, "typo": {Grace: 20, Client: 60, Device: 8}} {
		device := softwareWatchdog()
		device.timeout = 8 * time.Second
		d := newTestDaemon(t, device)
		d.Settings = wdconfig.Settings{wdconfig.Profile: profile}
		exit := make(chan int)
		go func() { exit <- d.Run() }()

		var client *wdclient.Client
		var got ha.Timeouts
		await.True(t, "the answer", func() (answered bool) {
			if client == nil {
				client, _ = wdclient.Open(wdclient.Config{Path: d.Socket}) // until the socket is there
				return false
			}
			got, answered = client.Negotiate(0)
			return answered
		})
		require.Equal(t, want, got)
		require.NoError(t, client.Close())
		d.Signals <- unix.SIGTERM
		require.Zero(t, <-exit)
		require.Equal(t, profile == "typo", strings.Contains(d.said()[0], "timeouts refused"))
	}
}
