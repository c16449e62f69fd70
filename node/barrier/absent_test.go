package barrier_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/barrier"
)

const (
	// atOnce is the time that the answers and the reports need to arrive, at most.
	atOnce ha.Seconds = 6
	// fullWait is what a node waits that has no evidence.
	fullWait ha.Seconds = barrier.SelfFenceTimeout
	// longAgo is enough for the members to conclude that a node is down.
	longAgo = fullWait + 10
)

// withLostNode returns three nodes with a guest on the third, which the other two have not seen for some seconds.
func withLostNode(t *testing.T, seconds ha.Seconds) (*cluster, []*node) {
	c, n := running(t, 3, plain)
	n[2].start("vm:100")
	c.run(10)
	c.form(n[0], n[1])
	n[2].idle = true
	c.run(seconds)
	return c, n
}

// returnUnrecorded lets the third node start a guest in a quorum with the second, whose LRM is not running. Its stale
// replica is all that the first node has.
func (c *cluster) returnUnrecorded() {
	n := c.nodes
	n[0].idle, n[1].idle, n[2].idle = true, true, false
	n[2].boot()
	c.form(n[1], n[2])
	n[2].start("vm:101")
	c.run(fullWait)
	n[0].idle, n[1].idle, n[2].idle = false, false, true
}

// coldStart boots the first two nodes. The replica of the first wins.
func (c *cluster) coldStart() {
	c.form()
	c.nodes[0].powerOn()
	c.nodes[1].powerOn()
	c.form(c.nodes[0], c.nodes[1])
}

// The first node shuts down cleanly. Each case has the history of the second.
func TestColdStartBesideAnAbsentNode(t *testing.T) {
	absences := map[string]func(t *testing.T) (*cluster, []*node){
		"lost": func(t *testing.T) (*cluster, []*node) { return withLostNode(t, longAgo) },
		"shut down with the others": func(t *testing.T) (*cluster, []*node) {
			c, n := running(t, 3, plain)
			c.run(10)
			n[2].stopLRM()
			return c, n
		},
	}
	for name, tc := range map[string]struct {
		history func(c *cluster, n *node)
		want    ha.Seconds
	}{
		"clean shutdown": {history: func(_ *cluster, n *node) { n.shutDown() }},
		"clean shutdown after a time without quorum": {history: func(c *cluster, n *node) {
			c.form()
			c.run(longAgo)
			n.shutDown()
		}},
		"power cut": {want: fullWait, history: func(*cluster, *node) {}},
		"reinstalled": {want: fullWait, history: func(_ *cluster, n *node) {
			n.shutDown()
			clear(n.disk)
		}},
		"hung LRM": {want: fullWait, history: func(c *cluster, n *node) {
			c.returnUnrecorded()
			n.shutDown()
		}},
		"boot without the LRM": {want: fullWait, history: func(c *cluster, n *node) {
			n.shutDown()
			n.boot()
			c.returnUnrecorded()
		}},
		"restored snapshot": {want: fullWait, history: func(c *cluster, n *node) {
			disk, ring := maps.Clone(n.disk), n.ring
			c.returnUnrecorded()
			n.disk, n.ring = disk, ring
		}},
		"has met it since": {want: fullWait, history: func(c *cluster, n *node) {
			absent := c.nodes[2]
			absent.powerOn()
			c.form(n, absent)
			c.run(10)
			absent.idle = true
			n.shutDown()
		}},
	} {
		for absence, setUp := range absences {
			t.Run(absence+"/"+name, func(t *testing.T) {
				c, n := setUp(t)
				n[0].shutDown()
				tc.history(c, n[1])
				c.coldStart()
				require.InDelta(t, int(tc.want), int(n[0].secondsUntilStart()), float64(atOnce))
			})
		}
	}
}

func TestColdStartSoonAfterALossWaits(t *testing.T) {
	c, n := withLostNode(t, 20)
	n[0].shutDown()
	n[1].shutDown()
	c.coldStart()
	require.Equal(t, fullWait, n[0].secondsUntilStart())
}

func TestConclusionOfAnOlderReleaseIsNoEvidence(t *testing.T) {
	for legacy, want := range map[bool]ha.Seconds{false: 0, true: fullWait} {
		c, n := running(t, 5, plain)
		for _, other := range n[1:] {
			other.legacy = legacy
		}
		c.form(n[:4]...)
		c.run(longAgo)
		n[0].boot()
		c.form(n[1], n[0], n[2], n[3])
		require.InDelta(t, int(want), int(n[0].secondsUntilStart()), float64(atOnce))
	}
}

func TestRestartedLRMNeedsNoOtherRecord(t *testing.T) {
	for changed, want := range map[bool]ha.Seconds{false: 0, true: fullWait} {
		c, n := withLostNode(t, longAgo)
		n[1].legacy = true
		n[0].StopWatching()
		if changed {
			c.form(n[1], n[2])
			c.form(n[0], n[1])
		}
		n[0].restart()
		require.InDelta(t, int(want), int(n[0].secondsUntilStart()), float64(atOnce))
	}
}

func TestNodeThatEndedWithoutGuestsIsDown(t *testing.T) {
	for name, tc := range map[string]struct {
		guests map[ha.SID]ha.Presence
		down   bool
	}{
		"it has stopped its guest":  {guests: map[ha.SID]ha.Presence{}, down: true},
		"its guest has not stopped": {guests: map[ha.SID]ha.Presence{"vm:100": {}}},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := running(t, 3, plain)
			n[2].guests = tc.guests
			c.run(10)
			n[2].stopLRM()
			c.form(n[0], n[1])
			c.run(atOnce + 2)
			require.Equal(t, tc.down, n[0].IsDown("n3"))
		})
	}
}

func TestHasBootedSince(t *testing.T) {
	c, n := running(t, 3, plain)
	status, err := n[0].ReadLRMStatus("n3")
	require.NoError(t, err)
	status.Boot = "boot1"
	require.False(t, n[0].HasBootedSince("n3", status))

	n[2].restart()
	c.run(3)
	require.False(t, n[0].HasBootedSince("n3", status), "only its LRM has restarted")

	status, err = n[0].ReadLRMStatus("n3")
	require.NoError(t, err)
	n[2].boot()
	n[2].Barrier = barrier.New(n[2], "n3", "crm", "boot2")
	n[2].idle = true
	c.form(n...)
	n[2].EnsureCurrent()
	c.run(atOnce)
	require.True(t, n[0].HasBootedSince("n3", status), "its CRM shows the boot")
	require.False(t, n[0].HasBootedSince("n3", &ha.LRMStatus{}), "a Perl LRM issues no reports")
}
