package barrier_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// endLRM writes the last status of an LRM, and waits until the other nodes have seen it.
func (n *node) endLRM(farewell ha.Farewell) {
	status, err := n.ReadLRMStatus(n.name)
	require.NoError(n.c.t, err)
	status.Mode, status.Farewell = ha.ModeShutdown, farewell
	n.publish(*status)
	n.idle = true
	n.c.run(2)
}

// The third node has been off for long, and has no record. The second one ends its LRM, and the first loses its quorum.
// The third then restores that quorum.
func TestShutdownThatEndsTheQuorum(t *testing.T) {
	shutDown := func(_ *cluster, n []*node) { n[1].endLRM(ha.FarewellOff) }
	selfFencing := ha.DefaultTimeouts.SelfFenceTimeout()
	for name, tc := range map[string]struct {
		before, during func(c *cluster, n []*node) // the loss of quorum
		loss           ha.Seconds
		want           ha.Seconds
	}{
		"a short loss":                        {before: shutDown, loss: 10},
		"the longest loss without a reset":    {before: shutDown, loss: selfFencing - 10},
		"the first node may have been fenced": {before: shutDown, loss: selfFencing, want: fullWait},
		"pmxcfs stops before corosync": {loss: 10, before: func(c *cluster, n []*node) {
			shutDown(c, n)
			c.form(n[0])
			c.run(2)
		}},
		"the first node has no lock": {loss: 10, want: fullWait, before: func(c *cluster, n []*node) {
			n[0].locked = false
			c.run(10)
			shutDown(c, n)
		}},
		"the first node has not passed the barrier": {loss: 10, want: fullWait, before: func(c *cluster, n []*node) {
			n[2].boot() // it has corosync, and no LRM that would answer
			c.form(n...)
			c.run(10)
			shutDown(c, n)
		}},
		"the second node may have stayed with others": {loss: 10, want: fullWait, before: func(_ *cluster, n []*node) { n[1].endLRM("") }},
		"the second node has booted since its shutdown": {loss: 10, want: fullWait, before: func(c *cluster, n []*node) {
			shutDown(c, n)
			n[0].version += 2 // it has left and joined, and its LRM does not run
			c.run(longAgo)
		}},
		"the second node was seen during the loss": {before: shutDown, loss: 10, want: fullWait, during: func(c *cluster, n []*node) {
			c.form(n[0], n[1])
			c.run(1)
			c.form()
		}},
		"the third node runs release 0.20": {before: shutDown, loss: 10, want: fullWait, during: func(_ *cluster, n []*node) {
			n[0].files["nodes/n3/lrm_status"] = (&ha.LRMStatus{Version: "0.20.0", Guests: map[ha.SID]ha.Presence{}}).Encode()
		}},
		"a join brings back an old status of the first node": {loss: 10, want: fullWait, before: func(c *cluster, n []*node) {
			old := n[0].files["nodes/n1/lrm_status"]
			c.form()
			c.run(5)
			c.form(n[0], n[1])
			c.run(10)
			shutDown(c, n)
			n[0].files["nodes/n1/lrm_status"] = old
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := withLostNode(t, longAgo)
			n[0].locked = true
			c.run(10)
			tc.before(c, n)
			c.form()
			c.run(tc.loss)
			if tc.during != nil {
				tc.during(c, n)
			}
			n[2].powerOn()
			c.form(n[0], n[2])
			require.InDelta(t, int(tc.want), int(n[0].secondsUntilStart()), float64(atOnce))
		})
	}
}

// The second node crashes, and so loses its record of the third.
func TestNodeStaysDownThroughAShortLossOfQuorum(t *testing.T) {
	for loss, want := range map[ha.Seconds]ha.Seconds{40: 0, 100: fullWait} {
		c, n := withLostNode(t, longAgo)
		n[0].locked = true
		c.run(10)
		c.form()
		n[1].boot()
		c.run(loss)
		c.form(n[0], n[1])
		require.InDelta(t, int(want), int(n[1].secondsUntilStart()), float64(atOnce))
	}
}

// A half with the vote of the QDevice may be the survivor, which waits for no other node.
func TestRecordOfAHalfEndsWithItsQuorum(t *testing.T) {
	c, n := running(t, 4, qdevice)
	n[0].locked = true
	c.form(n[0], n[1])
	c.run(longAgo)
	require.True(t, n[0].IsDown("n4"))
	c.form()
	c.run(10)
	c.form(n[0], n[2])
	n[0].EnsureCurrent()
	require.False(t, n[0].IsDown("n4"))
}
