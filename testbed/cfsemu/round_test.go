package cfsemu_test

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/testbed/cfsemu"
)

// newBedOf is newBed with other numbers of nodes and votes.
func newBedOf(t *testing.T, nodes int, timing cfsemu.Timing, quorum cfsemu.Quorum) *bed {
	t.Helper()
	cfg := cfsemu.Config{Timing: timing, Quorum: quorum}
	for i := range nodes {
		cfg.Nodes = append(cfg.Nodes, fmt.Sprintf("node%d", i+1))
	}
	clock := cfsemu.NewManualClock(start)
	cfg.Clock = clock
	c, err := cfsemu.New(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return &bed{c, t, clock, c.Node("node1"), c.Node("node2"), c.Node("node3")}
}

// writableAt advances the clock until a node can write, and returns the seconds since the start.
func (b *bed) writableAt(n *cfsemu.Node) float64 {
	b.t.Helper()
	for !n.Writable() {
		require.Less(b.t, b.now().Sub(start), time.Hour)
		b.clock.Advance(10 * time.Millisecond)
	}
	return b.now().Sub(start).Seconds()
}

func TestCorosyncConfSetsLengthOfRound(t *testing.T) {
	fast := cfsemu.MeasuredTiming()
	fast.Token, fast.TokenCoefficient = time.Second, 0
	for _, timing := range []cfsemu.Timing{cfsemu.MeasuredTiming(), fast} {
		for nodes := 3; nodes <= 16; nodes++ {
			b := newBedOf(t, nodes, timing, cfsemu.Quorum{})
			reported := hacfg.ParseCorosync([]byte(read(t, b.n1, "corosync.conf"))).Detection(nodes)
			require.NoError(t, b.PowerOff("node2"))
			require.InDelta(t, reported.Seconds(), b.writableAt(b.n1), 0.06, "%d nodes", nodes)
			require.Len(t, b.n1.Online(), nodes-1)
		}
	}
}

// Five nodes wait 4.95 s for the token, and 5.94 s for the consensus.
func TestSecondRound(t *testing.T) {
	returns := func(b *bed) error { return b.Heal() }
	dies := func(b *bed) error { return b.PowerOff("node4") }
	for _, test := range []struct {
		name        string
		after, want float64
		then        func(*bed) error
		online      int
		changes     int
	}{
		{"it returns before the token is lost", 4, 4, returns, 5, 0},
		{"it returns during the consensus", 7, 17.84, returns, 5, 2},
		{"another dies before the token is lost", 3, 10.84, dies, 3, 1},
		{"another dies during the consensus", 6, 16.84, dies, 3, 1},
		{"it dies itself", 7, 10.84, func(b *bed) error { return b.PowerOff("node5") }, 4, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			b := newBedOf(t, 5, cfsemu.MeasuredTiming(), cfsemu.Quorum{})
			require.Equal(t, test.changes, counted(t, b.n1, "clinfo", func() {
				require.NoError(t, b.Partition("node5"))
				b.seconds(test.after)
				require.NoError(t, test.then(b))
				require.InDelta(t, test.want, b.writableAt(b.n1), 0.02)
			}))
			require.Len(t, b.n1.Online(), test.online)
			require.Contains(t, read(t, b.n1, cfsemu.MembersFile), fmt.Sprintf("\n\"version\": %d,", counters(t, b.n1, "clinfo")[0]))
		})
	}
}

func TestWriteUnderWayCostsSixSeconds(t *testing.T) {
	b := newBed(t, cfsemu.MeasuredTiming())
	require.NoError(t, b.Partition("node3"))
	waits := b.waits(func() error { return b.n3.Create("f") })
	b.seconds(8)
	errno(t, syscall.EPERM, <-waits)
	require.NoError(t, b.Heal())
	b.seconds(2.3)
	require.NoError(t, b.n1.Create("g"))
	requireMembers(t, b.n1, "123", true)
	requireMembers(t, b.n3, "123", true)
	errno(t, syscall.EBUSY, b.n3.Create("f"))
	errno(t, syscall.ENOENT, b.n3.Open("g"), "it has quorum, and old files")
	require.InDelta(t, 13.98, b.writableAt(b.n3), 0.02)
	require.NoError(t, b.n3.Open("g"))
}

func TestRestartOfCorosyncTakesSevenSeconds(t *testing.T) {
	b := newBed(t, cfsemu.MeasuredTiming())
	require.NoError(t, b.StopCorosync("node3"))
	b.seconds(0.9)
	require.NoError(t, b.StartCorosync("node3"))
	b.seconds(5.5)
	requireMembers(t, b.n1, "12", true)
	require.InDelta(t, 6.98, b.writableAt(b.n3), 0.02)
	requireMembers(t, b.n1, "123", true)
}

func TestKilledCorosyncIsMissedThoughItStartsAtOnce(t *testing.T) {
	b := newBed(t, cfsemu.MeasuredTiming())
	require.Equal(t, 2, counted(t, b.n1, "clinfo", func() {
		require.NoError(t, b.KillCorosync("node3"))
		require.NoError(t, b.StartCorosync("node3"))
		b.writableAt(b.n3)
	}))
}

func TestBystanderIsOverlooked(t *testing.T) {
	b := newBedOf(t, 4, cfsemu.MeasuredTiming(), cfsemu.Quorum{})
	require.NoError(t, b.Overlook("node2"), "there is no round")
	require.NoError(t, b.Partition("node4"))
	b.seconds(6)
	require.NoError(t, b.Heal())
	require.NoError(t, b.Overlook("node1"))
	round := b.writableAt(b.n2)
	require.Equal(t, []string{"node2", "node3", "node4"}, b.n2.Online())
	require.False(t, b.n1.Quorate())
	require.InDelta(t, round+2.3, b.writableAt(b.n1), 0.02)
	require.Len(t, b.n2.Online(), 4)
}

func TestChangesOfAMutedNodeSucceedThereAlone(t *testing.T) {
	for _, mended := range []bool{false, true} {
		b := newBed(t, cfsemu.MeasuredTiming())
		require.NoError(t, b.Mute("node3", time.Second))
		require.NoError(t, b.n3.Write("f", []byte("unseen")))
		require.True(t, b.n3.Muted())
		require.True(t, b.n1.Blocked())
		errno(t, syscall.ENOENT, b.n1.Open("f"))
		b.seconds(1)
		late := b.waits(func() error { return b.n3.Create("g") })
		if mended {
			require.NoError(t, b.Heal())
			require.NoError(t, <-late)
			require.Equal(t, "unseen", read(t, b.n1, "f"), "it is sent again")
			continue
		}
		require.InDelta(t, 7.98, b.writableAt(b.n1), 0.02)
		errno(t, syscall.EPERM, <-late)
		errno(t, syscall.ENOENT, b.n1.Open("f"))
		require.Equal(t, "unseen", read(t, b.n3, "f"))
	}
}

func TestCorosyncRoundNoChangeSucceedsAfterAMutedNodeWasDropped(t *testing.T) {
	b := newBed(t, cfsemu.MeasuredTiming())
	require.NoError(t, b.n3.Create("f"))
	require.NoError(t, b.Mute("node3", 25*time.Second))
	for range 25 {
		require.NoError(t, b.n3.Touch("f"))
		requireMembers(t, b.n1, "123", true)
		b.seconds(1)
	}
	b.writableAt(b.n1)
	requireMembers(t, b.n1, "12", true)
	errno(t, syscall.EACCES, b.n3.Touch("f"))
}

func TestPmxcfsWithoutCorosyncLooksLikeNoCluster(t *testing.T) {
	b := newBed(t, cfsemu.MeasuredTiming())
	require.NoError(t, b.StopCorosync("node3"))
	require.NoError(t, b.Stop("node3"))
	b.seconds(5)
	require.NoError(t, b.Start("node3"))
	b.seconds(1)
	require.Equal(t, "{\n\"nodename\": \"node3\",\n\"version\": 0\n}\n", read(t, b.n3, cfsemu.MembersFile))
	require.Equal(t, []int{int(start.Unix()) + 5, 0}, counters(t, b.n3, "starttime", "clinfo"))
	require.Equal(t, "120555", mode(t, b.n3, "local"))
	errno(t, syscall.EACCES, b.n3.Create("f"))
	require.NoError(t, b.StartCorosync("node3"))
	require.InDelta(t, 11.98, b.writableAt(b.n3), 0.02)
	requireMembers(t, b.n3, "123", true)
}

// quorate returns the IDs of the nodes that have quorum.
func (b *bed) quorate() (ids []int) {
	for _, n := range b.Nodes() {
		if n.Quorate() {
			ids = append(ids, n.ID())
		}
	}
	return ids
}

func TestCorosyncRoundWhoHasQuorum(t *testing.T) {
	halves := [][]string{{"node1", "node2"}, {"node3", "node4"}}
	for name, test := range map[string]struct {
		nodes  int
		quorum cfsemu.Quorum
		split  [][]string
		want   []int
		conf   string
	}{
		"halves":         {4, cfsemu.Quorum{}, halves, nil, "quorum {\n  provider: corosync_votequorum\n}"},
		"more votes":     {4, cfsemu.Quorum{Votes: map[string]int{"node4": 2}}, halves, []int{3, 4}, "nodeid: 4\n    quorum_votes: 2\n"},
		"most votes":     {3, cfsemu.Quorum{Votes: map[string]int{"node2": 3}}, [][]string{{"node1", "node3"}}, []int{2}, "quorum_votes: 3\n"},
		"QDevice":        {4, cfsemu.Quorum{QDevice: true}, halves, []int{1, 2}, "algorithm: ffsplit"},
		"QDevice, alone": {4, cfsemu.Quorum{QDevice: true}, nil, nil, "    votes: 1\n"},
		"two_node":       {2, cfsemu.Quorum{TwoNode: true}, nil, []int{1, 2}, "  two_node: 1\n  wait_for_all: 0\n"},
		"wait_for_all":   {2, cfsemu.Quorum{TwoNode: true, WaitForAll: true}, nil, []int{1, 2}, "  two_node: 1\n}"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBedOf(t, test.nodes, cfsemu.Timing{}, test.quorum)
			require.Contains(t, read(t, b.n1, "corosync.conf"), test.conf)
			require.NoError(t, b.Split(test.split...))
			require.Equal(t, test.want, b.quorate())
		})
	}
	for _, q := range []cfsemu.Quorum{{TwoNode: true}, {Votes: map[string]int{"b": 2}}, {Votes: map[string]int{"a": 0}}} {
		_, err := cfsemu.New(cfsemu.Config{Nodes: []string{"a"}, Quorum: q})
		require.Error(t, err)
	}
}

func TestQDeviceVotesLateAndKeepsToItsHalf(t *testing.T) {
	b := newBedOf(t, 2, cfsemu.MeasuredTiming(), cfsemu.Quorum{QDevice: true})
	require.NoError(t, b.Partition("node1"))
	require.InDelta(t, 12, b.writableAt(b.n2), 0.02)
	require.NoError(t, b.CutQDevice("node1", false))
	require.NoError(t, b.Split())
	require.Equal(t, []int{2}, b.quorate())

	b = newBedOf(t, 4, cfsemu.MeasuredTiming(), cfsemu.Quorum{QDevice: true})
	require.NoError(t, b.PowerOff("node1"))
	require.InDelta(t, 9.41+5, b.writableAt(b.n2), 0.02)
}

func TestExpectedVotesLastUntilAJoinOrARestart(t *testing.T) {
	b := newBedOf(t, 2, cfsemu.Timing{}, cfsemu.Quorum{})
	require.NoError(t, b.PowerOff("node2"))
	require.Empty(t, b.quorate())
	require.NoError(t, b.SetExpectedVotes("node1", 1))
	require.Equal(t, []int{1}, b.quorate())

	require.NoError(t, b.PowerOn("node2"))
	require.NoError(t, b.PowerOff("node2"))
	require.Empty(t, b.quorate())

	require.NoError(t, b.SetExpectedVotes("node1", 1))
	require.NoError(t, b.PowerOff("node1"))
	require.NoError(t, b.PowerOn("node1"))
	require.Empty(t, b.quorate())
}

func TestWaitForAll(t *testing.T) {
	b := newBedOf(t, 2, cfsemu.Timing{}, cfsemu.Quorum{TwoNode: true, WaitForAll: true})
	require.NoError(t, b.PowerOff("node1"))
	require.NoError(t, b.Partition("node1"))
	require.NoError(t, b.PowerOn("node1"))
	require.Equal(t, []int{2}, b.quorate())
	require.NoError(t, b.Heal())
	require.NoError(t, b.PowerOff("node2"))
	require.Equal(t, []int{1}, b.quorate())
}
