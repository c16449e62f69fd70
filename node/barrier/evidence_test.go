package barrier_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
)

const (
	// atOnce is the time that the answers and the reports need to arrive, at most.
	atOnce ha.Epoch = 6
	// fullWait is what a node waits that has no evidence.
	fullWait ha.Epoch = barrier.SelfFenceTimeout
	// longAgo is enough for the members to conclude that a node is down.
	longAgo = fullWait + 10
)

// withLostNode returns three nodes with a guest on the third, which the other two have not seen for some seconds.
func withLostNode(t *testing.T, seconds ha.Epoch) (*cluster, []*node) {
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

func TestColdStartBesideAnAbsentNode(t *testing.T) {
	for name, tc := range map[string]struct {
		lostFor   ha.Epoch
		meanwhile func(c *cluster, n []*node)
		waits     bool
		claims    []ha.Claim
	}{
		"it was down":                    {lostFor: longAgo},
		"it may still run its own guest": {lostFor: 20, claims: []ha.Claim{{SID: "vm:100", Node: "n3"}}},
		"no member saw it leave":         {waits: true},
		"a member was reinstalled":       {lostFor: longAgo, waits: true, meanwhile: func(_ *cluster, n []*node) { clear(n[1].disk) }},
		"a member has a corrupt record":  {lostFor: longAgo, waits: true, meanwhile: func(_ *cluster, n []*node) { n[1].disk["contacts.json"] = []byte("{") }},
		"a member had stopped its LRM": {lostFor: longAgo, waits: true, meanwhile: func(c *cluster, n []*node) {
			n[1].stopLRM()
			c.returnUnrecorded()
		}},
		"a member has met it since": {lostFor: longAgo, waits: true, meanwhile: func(c *cluster, n []*node) {
			n[0].idle, n[2].idle = true, false
			c.form(n[1], n[2])
			c.run(10)
			n[0].idle, n[2].idle = false, true
		}},
		"a member has a later report than its record": {lostFor: longAgo, waits: true, meanwhile: func(c *cluster, n []*node) {
			record := n[1].disk["contacts.json"]
			n[0].idle, n[2].idle = true, false
			n[2].boot()
			c.form(n[1], n[2])
			c.run(10)
			n[0].idle, n[2].idle = false, true
			n[1].disk["contacts.json"] = record
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := withLostNode(t, tc.lostFor)
			if tc.meanwhile != nil {
				tc.meanwhile(c, n)
			}
			c.powerCut()
			c.form(n[0], n[1])
			if tc.waits {
				require.Equal(t, fullWait, n[0].secondsUntilStart())
				return
			}
			require.LessOrEqual(t, n[0].secondsUntilStart(), atOnce)
			require.Equal(t, tc.claims, n[0].claims())
		})
	}
}

func TestNodeThatPmxcfsMetBeforeTheLRMStartedIsAwaited(t *testing.T) {
	c, n := withLostNode(t, longAgo)
	c.powerCut()
	c.returnUnrecorded()
	n[1].values["n3"] = map[string][]byte{} // its reports have not arrived, but its address has
	c.form(n[0], n[1])
	require.Equal(t, fullWait, n[0].secondsUntilStart())
}

func TestAbsenceEvidence(t *testing.T) {
	t.Run("restored database changes no evidence", func(t *testing.T) {
		for name, tc := range map[string]struct {
			lostFor ha.Epoch
			want    ha.Epoch
		}{
			"the absent node is down":        {lostFor: longAgo, want: atOnce},
			"its last guest list is missing": {lostFor: 20, want: fullWait},
		} {
			t.Run(name, func(t *testing.T) {
				c, n := running(t, 3, plain)
				backup := maps.Clone(n[0].files)
				n[2].start("vm:100")
				c.run(10)
				c.form(n[0], n[1])
				c.run(tc.lostFor)
				c.powerCut()
				n[0].files = backup
				c.form(n[0], n[1])
				require.InDelta(t, int(tc.want), int(n[0].secondsUntilStart()), float64(atOnce))
			})
		}
	})

	t.Run("member that reboots relies on its witness", func(t *testing.T) {
		for name, legacy := range map[string]bool{"of this release": false, "of release 0.19": true} {
			t.Run(name, func(t *testing.T) {
				c, n := running(t, 3, plain)
				n[1].legacy = legacy
				n[0].boot()
				n[0].idle = true
				c.form(n[1], n[2])
				c.run(10)
				n[0].idle, n[2].idle = false, true
				c.form(n[1], n[0])
				require.LessOrEqual(t, n[0].secondsUntilStart(), atOnce)
				require.False(t, n[0].IsDown("n3"))
			})
		}
	})

	t.Run("survivor of a pair keeps its evidence", func(t *testing.T) {
		for name, tc := range map[string]struct{ absence, want ha.Epoch }{
			"after a short absence": {absence: 30, want: atOnce},
			"after a long absence":  {absence: 200, want: fullWait},
		} {
			t.Run(name, func(t *testing.T) {
				c, n := running(t, 2, qdevice)
				c.run(10)
				c.form(n[0])
				c.run(30)
				c.bootAlone(n[0], tc.absence)
				require.InDelta(t, int(tc.want), int(n[0].secondsUntilStart()), float64(atOnce))
			})
		}
	})

	t.Run("record is written only when the members change", func(t *testing.T) {
		c, n := withLostNode(t, longAgo)
		delete(n[0].disk, "contacts.json")
		require.NoError(t, n[1].Write(store.BarrierFile, nil))
		c.run(longAgo)
		require.NotContains(t, n[0].disk, "contacts.json")
		c.form(n...)
		c.run(1)
		require.Contains(t, n[0].disk, "contacts.json")
	})
}

// The first node is up alone for a while before the second boots. The third stays off.
func TestStaggeredReturnAfterABlackout(t *testing.T) {
	for name, tc := range map[string]struct {
		before func(c *cluster, n []*node)
		alone  ha.Epoch
		want   ha.Epoch
	}{
		"the wait is over":           {alone: 180},
		"a part of the wait is over": {alone: 50, want: fullWait - 50},
		"the other two had continued": {alone: 180, want: fullWait, before: func(c *cluster, n []*node) {
			c.form(n[1], n[2])
			c.run(10)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := running(t, 3, plain)
			if tc.before != nil {
				tc.before(c, n)
			}
			c.powerCut()
			n[1].idle, n[2].idle = true, true
			c.run(tc.alone)
			n[1].idle = false
			c.form(n[0], n[1])
			require.InDelta(t, int(tc.want), int(n[1].secondsUntilStart()), float64(atOnce))
			require.True(t, n[1].IsDown("n3"))
		})
	}
}

func TestTimeOfAnAbsence(t *testing.T) {
	const before = 90
	for name, tc := range map[string]struct {
		event  func(c *cluster, n []*node)
		goesOn bool
	}{
		"the LRM restarts": {goesOn: true, event: func(_ *cluster, n []*node) {
			n[0].StopWatching()
			n[0].restart()
		}},
		"the LRM crashes": {event: func(_ *cluster, n []*node) { n[0].restart() }},
		"a node joins and leaves unseen": {event: func(c *cluster, n []*node) {
			c.form(n...)
			c.form(n[0])
		}},
		"pmxcfs restarts": {event: func(_ *cluster, n []*node) { delete(n[0].values, "n2") }},
		"the QDevice withdraws its vote for a moment": {event: func(c *cluster, n []*node) {
			n[0].noVote = true
			c.run(1)
			n[0].noVote = false
		}},
		"the QDevice votes for the peer": {event: func(c *cluster, n []*node) {
			c.form(n[1])
			c.run(1)
			c.form(n[0])
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := running(t, 2, qdevice)
			c.form(n[0])
			c.run(before)
			tc.event(c, n)
			c.run(fullWait - before + 1)
			require.Equal(t, tc.goesOn, n[0].IsDown("n2"))
			c.run(before)
			require.True(t, n[0].IsDown("n2"))
		})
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
