package barrier_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/barrier"
)

// stopLRM ends the LRM of a node in order.
func (n *node) stopLRM() {
	status, err := n.ReadLRMStatus(n.name)
	require.NoError(n.c.t, err)
	status.Mode = ha.ModeRestart
	n.publish(*status)
	n.StopWatching()
	n.idle = true
}

func (n *node) start(sid ha.SID) {
	n.ReportGuests(map[ha.SID]bool{sid: true})
	n.guests = map[ha.SID]ha.Presence{sid: {}}
}

func TestSilentNodes(t *testing.T) {
	// The first node reboots, and the third starts a guest and falls silent meanwhile.
	t.Run("silent node holds back only its own guests", func(t *testing.T) {
		for name, tc := range map[string]struct {
			join   func(c *cluster, n []*node)
			intact bool
		}{
			"its LRM is stopped":         {func(c *cluster, n []*node) { n[2].stopLRM(); c.form(n[1], n[2], n[0]) }, true},
			"it is lost":                 {func(c *cluster, n []*node) { c.form(n[1], n[0]) }, false},
			"its LRM hangs":              {func(c *cluster, n []*node) { n[2].idle = true; c.form(n[1], n[2], n[0]) }, false},
			"stopped, and rolled back":   {func(c *cluster, n []*node) { n[2].stopLRM(); c.form(n...) }, false},
			"lost, and rolled back":      {func(c *cluster, n []*node) { c.form(n[0], n[1]) }, false},
			"lost, and nobody saw that":  {func(c *cluster, n []*node) { n[1].boot(); c.form(n[1], n[0]) }, false},
			"lost before it could write": {func(c *cluster, n []*node) { n[2].start("vm:101"); c.form(n[1], n[0]) }, false},
		} {
			t.Run(name, func(t *testing.T) {
				c, n := running(t, 3, plain)
				c.form(n[1], n[2])
				n[0].boot()
				n[2].start("vm:100")
				c.run(30)
				tc.join(c, n)
				c.run(10)
				require.Equal(t, tc.intact, n[0].EnsureGuestLists())
				require.False(t, n[0].CollectReplies().Complete, "a kill still needs an answer")
				if !tc.intact {
					return
				}
				claims, err := n[0].CollectClaims()
				require.NoError(t, err)
				require.Equal(t, []ha.Claim{{SID: "vm:100", Node: "n3"}}, claims)
				c.run(barrier.SelfFenceTimeout)
				claims, err = n[0].CollectClaims()
				require.NoError(t, err)
				require.Empty(t, claims)
			})
		}
	})

	t.Run("rollback to an earlier stop is noticed", func(t *testing.T) {
		c, n := running(t, 3, plain)
		n[2].stopLRM()
		c.form(n[1], n[2])
		n[2].idle = false
		n[2].restart()
		c.run(10)
		n[0].boot()
		n[1].boot()
		c.form(n[0], n[1])
		require.EqualValues(t, barrier.SelfFenceTimeout, n[0].secondsUntilStart())
	})

	t.Run("last LRM needs no answer of stopped ones", func(t *testing.T) {
		for _, stopped := range []bool{true, false} {
			c, n := running(t, 3, plain)
			for _, other := range n[1:] {
				other.idle = true
				if stopped {
					other.stopLRM()
				}
			}
			n[0].RestartBarrier()
			for range 8 {
				require.False(t, n[0].EnsureReplicated("n1"))
				c.now++
			}
			require.Equal(t, stopped, n[0].EnsureReplicated("n1"))
		}
	})

	t.Run("reboot beside a stopped partner", func(t *testing.T) {
		for name, tc := range map[string]struct {
			meanwhile func(c *cluster, n *node)
			want      ha.Seconds
		}{
			"it has done nothing":    {func(*cluster, *node) {}, 8},
			"it has lost its report": {func(_ *cluster, n *node) { n.boot() }, barrier.SelfFenceTimeout},
			"its LRM has run again": {func(c *cluster, n *node) {
				n.restart()
				n.idle = false
				c.run(1)
				n.idle = true
			}, barrier.SelfFenceTimeout},
		} {
			t.Run(name, func(t *testing.T) {
				c, n := running(t, 2, qdevice)
				n[1].stopLRM()
				c.form(n[1])
				tc.meanwhile(c, n[1])
				n[0].boot()
				c.form(n...)
				require.Equal(t, tc.want, n[0].secondsUntilStart())
			})
		}
	})

	t.Run("only a fencing after the question ends the wait", func(t *testing.T) {
		for _, before := range []bool{false, true} {
			c, n := running(t, 3, plain)
			c.manager = ha.ManagerStatus{MasterNode: "n1", Fenced: map[string]ha.Fenced{"n3": {Away: before}}}
			c.powerCut()
			c.form(n[0], n[1])
			c.run(20)
			require.False(t, n[0].EnsureGuestLists())
			c.manager.Fenced["n3"] = ha.Fenced{Away: true}
			require.Equal(t, !before, n[0].EnsureGuestLists())
		}
	})
}

func TestJoinsDoNotRestartTheWaitForASilentMember(t *testing.T) {
	c, n := running(t, 3, plain)
	n[2].idle = true
	for range 2 {
		c.form(n...)
		c.run(50)
	}
	c.form(n...)
	require.EqualValues(t, barrier.SelfFenceTimeout-100, n[0].secondsUntilStart())
}
