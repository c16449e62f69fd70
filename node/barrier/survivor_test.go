package barrier_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
)

// survivor returns a pair whose first node has long continued without the second.
func survivor(t *testing.T, quorum string) (*cluster, []*node) {
	c, n := running(t, 2, quorum)
	c.form(n[0])
	c.run(2 * barrier.SelfFenceTimeout)
	return c, n
}

// bootAlone cuts the power of all nodes for some seconds, after which only one returns.
func (c *cluster) bootAlone(n *node, after ha.Seconds) {
	c.powerCut()
	c.now = c.now.Add(after)
	n.powerOn()
	c.form(n)
}

// secondsUntilStart returns after how long a node may start guests, or forever.
func (n *node) secondsUntilStart() ha.Seconds {
	for waited := range forever {
		if n.EnsureCurrent() && n.EnsureGuestLists() {
			return waited
		}
		n.c.run(1)
	}
	return forever
}

// confirmOff is "ha-manager fence confirm".
func (n *node) confirmOff(other *node) {
	status, err := n.ReadLRMStatus(other.name)
	require.NoError(n.c.t, err)
	given := ha.Confirmation{By: "root@" + n.name, Time: ha.Epoch(n.c.now)}
	text := barrier.Confirmation(given, other.name, n.files[store.BarrierFile], status)
	require.NoError(n.c.t, n.Write(store.ConfirmedFile(other.name), text))
}

func TestSurvivor(t *testing.T) {
	t.Run("survivor continues after a boot", func(t *testing.T) {
		const timed = barrier.SelfFenceTimeout + 1
		for name, tc := range map[string]struct {
			quorum        string
			absence, want ha.Seconds
		}{
			"after a short absence":        {quorum: qdevice, absence: 100},
			"after a long absence":         {quorum: qdevice, absence: 111, want: timed},
			"with a clock that went back":  {quorum: qdevice, absence: -20, want: timed},
			"where both can have a quorum": {quorum: twoNode, absence: 10, want: forever},
		} {
			t.Run(name, func(t *testing.T) {
				c, n := survivor(t, tc.quorum)
				n[0].shutDown()
				c.bootAlone(n[0], tc.absence)
				require.Equal(t, tc.want, n[0].secondsUntilStart())
			})
		}
	})

	t.Run("survivor of a Perl node always waits after a boot", func(t *testing.T) {
		c, n := running(t, 2, qdevice)
		n[1].publish(ha.LRMStatus{})
		c.form(n[0])
		c.run(2 * barrier.SelfFenceTimeout)
		n[0].shutDown()
		c.bootAlone(n[0], 10)
		require.False(t, n[0].EnsureCurrent())
		require.Equal(t, []string{"n2"}, n[0].Unverified())
		require.EqualValues(t, barrier.SelfFenceTimeout+1, n[0].secondsUntilStart())
	})

	t.Run("confirmed node may still return as the survivor", func(t *testing.T) {
		c, n := survivor(t, qdevice)
		c.bootAlone(n[1], 0)
		c.run(10)
		n[1].confirmOff(n[0])
		require.True(t, n[1].EnsureCurrent())
		require.EqualValues(t, barrier.SelfFenceTimeout-10, n[1].secondsUntilStart())
	})

	t.Run("manager status shows a survivor too", func(t *testing.T) {
		for name, tc := range map[string]struct {
			master       string
			silence, age ha.Seconds
			current      bool
			awaited      []string
		}{
			"upgraded while it runs":     {master: "n1", silence: 500, current: true},
			"upgraded while it was down": {master: "n1", silence: 500, age: 500},
			"the loser of a cut":         {master: "n1", silence: 20, awaited: []string{"n2"}},
			"the other node was master":  {master: "n2", silence: 500, awaited: []string{"n2"}},
		} {
			t.Run(name, func(t *testing.T) {
				c, n := newCluster(t, 2, qdevice)
				n[1].publish(ha.LRMStatus{})
				c.form(n[0])
				c.now = c.now.Add(tc.silence)
				n[0].publish(ha.LRMStatus{})
				c.manager = ha.ManagerStatus{MasterNode: tc.master, Timestamp: ha.Epoch(c.now), NodeStatus: map[string]ha.NodeState{"n2": ha.NodeUnknown}}
				c.now = c.now.Add(tc.age)
				require.Equal(t, tc.current, n[0].EnsureCurrent())
				require.Equal(t, tc.awaited, n[0].Awaited())
			})
		}
	})

	t.Run("confirmation stands until the node is seen", func(t *testing.T) {
		for name, idle := range map[string]int{"by its writes": 0, "as a member": 1} {
			t.Run(name, func(t *testing.T) {
				c, n := running(t, 2, twoNode)
				c.bootAlone(n[0], 0)
				c.run(1)
				n[0].confirmOff(n[1])
				for range 2 {
					c.bootAlone(n[0], 0)
					require.EqualValues(t, barrier.SelfFenceTimeout+1, n[0].secondsUntilStart())
				}

				n[idle].idle = true
				c.form(n...)
				c.run(3)
				n[idle].idle = false
				c.bootAlone(n[0], 0)
				require.Equal(t, forever, n[0].secondsUntilStart())
			})
		}
	})

	t.Run("node that was lost earlier needs no confirmation", func(t *testing.T) {
		c, n := running(t, 3, plain)
		c.form(n[0], n[1])
		c.run(200)
		c.manager = ha.ManagerStatus{Timestamp: ha.Epoch(c.now), NodeStatus: map[string]ha.NodeState{"n2": ha.NodeOnline, "n3": ha.NodeUnknown}}
		c.bootAlone(n[0], 0) // with "pvecm expected 1"
		c.run(200)
		require.Equal(t, []string{"n2"}, n[0].Awaited())
		n[0].confirmOff(n[1])
		require.EqualValues(t, barrier.SelfFenceTimeout+1, n[0].secondsUntilStart(), "the two may have had quorum until now")
	})

	t.Run("crash of pmxcfs does not bring the record back", func(t *testing.T) {
		c, n := survivor(t, qdevice)
		synced := maps.Clone(n[0].files)
		c.form(n...)
		c.run(10)
		n[0].files = synced
		c.bootAlone(n[0], 10)
		require.Equal(t, forever, n[0].secondsUntilStart())
	})

	t.Run("master whose LRM was stopped is the survivor only with its own disk", func(t *testing.T) {
		for name, tc := range map[string]struct {
			reinstalled bool
			want        ha.Seconds
		}{
			"rebooted":    {want: barrier.SelfFenceTimeout + 1},
			"reinstalled": {reinstalled: true, want: forever},
		} {
			t.Run(name, func(t *testing.T) {
				c, n := running(t, 2, qdevice)
				c.form(n[0])
				c.now += 500
				c.continuedAsMaster()
				if tc.reinstalled {
					clear(n[0].disk)
				}
				c.bootAlone(n[0], 10)
				require.Equal(t, tc.want, n[0].secondsUntilStart())
			})
		}
	})
}

func TestRecordEndsEvenIfNoDaemonSeesTheReturn(t *testing.T) {
	c, n := survivor(t, qdevice)
	n[0].idle = true
	c.form(n...)
	require.LessOrEqual(t, n[1].secondsUntilStart(), ha.Seconds(barrier.SelfFenceTimeout), "the stopped LRM does not block its partner")

	n[0].idle = false
	c.bootAlone(n[0], 0)
	require.Equal(t, forever, n[0].secondsUntilStart())
}

// continuedAsMaster is the manager status of n1 after it has fenced n2.
func (c *cluster) continuedAsMaster() {
	c.manager = ha.ManagerStatus{
		MasterNode: "n1", Timestamp: ha.Epoch(c.now), NodeStatus: map[string]ha.NodeState{"n2": ha.NodeUnknown},
		Fenced: map[string]ha.Fenced{"n2": {Away: true}},
	}
}

// The copy dates from a time when the node was the survivor. Its peer may have continued alone since.
func TestRestoredDatabaseMakesNoSurvivor(t *testing.T) {
	for name, disk := range map[string]map[string][]byte{
		"on a reinstalled node":       {},
		"after the record has ended":  {"survivor": []byte("none")},
		"after a later record begins": {"survivor": []byte("0123456789abcdef")},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := survivor(t, qdevice)
			c.continuedAsMaster()
			n[0].disk = disk
			c.bootAlone(n[0], 10)
			require.Equal(t, forever, n[0].secondsUntilStart())

			n[0].restart()
			require.Equal(t, forever, n[0].secondsUntilStart(), "the manager status of the copy is no better")

			n[0].confirmOff(n[1])
			require.Less(t, n[0].secondsUntilStart(), forever)
		})
	}
}

func TestNodeThatOutlivesTheShutdownOfItsPeerIsTheSurvivor(t *testing.T) {
	goingDown := func(n *node) {
		status, err := n.ReadLRMStatus(n.name)
		require.NoError(n.c.t, err)
		status.Mode, status.Farewell = ha.ModeShutdown, ha.FarewellOff
		n.publish(*status)
		n.idle = true
	}
	for name, tc := range map[string]struct {
		before        func(c *cluster, n []*node)
		absence, want ha.Seconds
	}{
		"after a short absence": {absence: 30, want: barrier.SelfFenceTimeout + 1},
		"after a long absence":  {absence: 200, want: barrier.SelfFenceTimeout + 1},
		"both have shut down":   {absence: 30, want: forever, before: func(_ *cluster, n []*node) { goingDown(n[0]) }},
		"the replica has lost the return of the peer": {absence: 30, want: forever, before: func(c *cluster, n []*node) {
			synced := maps.Clone(n[0].files)
			n[1].boot()
			n[1].idle = false
			c.form(n...)
			c.run(3)
			n[1].idle = true
			n[0].files = synced
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := running(t, 2, qdevice)
			goingDown(n[1])
			if tc.before != nil {
				tc.before(c, n)
			}
			n[0].idle = false
			c.bootAlone(n[0], tc.absence)
			require.Equal(t, tc.want, n[0].secondsUntilStart())
		})
	}
}

// The QDevice votes for the second node for a moment, and then for the first.
func TestShortLossOfQuorumInAPair(t *testing.T) {
	c, n := running(t, 2, qdevice)
	c.form(n[1])
	c.run(30)
	n[1].RestartBarrier()
	require.False(t, n[1].EnsureReplicated("n2"), "its peer may still return and wait for its watchdog")

	c.form(n[0])
	require.EqualValues(t, barrier.SelfFenceTimeout+1, n[0].secondsUntilStart())
	c.run(longAgo)
	n[0].restart()
	c.run(longAgo)
	require.False(t, n[0].EnsureReplicated("n1"), "its peer has a record too")
	require.Contains(t, n[0].log[len(n[0].log)-1], "fence confirm n2")

	n[0].confirmOff(n[1])
	c.run(1)
	require.True(t, n[0].EnsureReplicated("n1"))
}

func TestSurvivorThatKeptItsQuorumMayCloseItsWatchdog(t *testing.T) {
	c, n := survivor(t, qdevice)
	n[0].noVote = true
	c.run(5)
	n[0].noVote = false
	c.run(1)
	require.True(t, n[0].EnsureReplicated("n1"))
}
