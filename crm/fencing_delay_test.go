package crm

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// following returns a standby CRM in a cluster of three nodes that has seen all
// members. node2 is the master.
func following(t *testing.T) (*fake, *CRM) {
	t.Helper()
	f := newFake("node1", "node2", "node3")
	f.guest("vm:1", "node3", ha.RequestStarted)
	f.manager = &ha.ManagerStatus{
		MasterNode:    "node2",
		NodeStatus:    map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeOnline, "node3": ha.NodeOnline},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node3")},
	}
	f.managerLock = func() bool { return false }
	cfg := f.config()
	c := New(f, cfg)
	mustIterate(t, c)
	require.Equal(t, ha.CRMSlave, c.State())
	return f, c
}

// die takes node2, the master, and node3 offline, and runs the CRM until it
// gets the manager lock.
func die(t *testing.T, f *fake, c *CRM, after ha.Seconds) {
	t.Helper()
	f.members["node2"], f.members["node3"] = false, false
	f.members["node4"], f.members["node5"] = true, true // the majority
	died := f.now
	f.managerLock = func() bool { return f.now >= died.Add(after) }
	f.agentLock = f.lockOfTheDead(died.Add(after) + 5)
	for c.State() != ha.CRMMaster {
		mustIterate(t, c)
	}
	require.LessOrEqual(t, f.now, died.Add(after)+15)
}

func (f *fake) lockOfTheDead(free ha.Instant) func(string) bool {
	return func(string) bool { return f.now >= free }
}

// When the next master takes over, a node that died together with the last one
// has already been offline for the lifetime of the lock. The Perl stack waits
// for another minute.
func TestNextMasterKnowsWhoIsAwayForLong(t *testing.T) {
	f, c := following(t)
	begin := f.now
	die(t, f, c, 120)
	for f.manager.ServiceStatus["vm:1"].Node == "node3" {
		mustIterate(t, c)
	}
	require.LessOrEqual(t, f.now.Sub(begin), ha.Seconds(120+10))
}

// While another node is known to hold the lock, a standby CRM tries only once per
// round. Otherwise it tries every second.
func TestSlaveTriesOnceWhileAnotherNodeKeepsTheLock(t *testing.T) {
	f, c := following(t)
	tries := 0
	f.managerLock = func() bool { tries++; return false }
	f.lockKept = true
	f.taken()
	for range 3 {
		mustIterate(t, c)
	}
	slept := f.taken()
	require.Equal(t, 3, tries)
	require.Equal(t, slices.Repeat([]string{"manager lock: no", "sleep until +10"}, 3), slept)

	f.lockKept = false
	mustIterate(t, c)
	require.Equal(t, []string{"manager lock: no", "sleep until +1"}, f.taken())
	f.lockKept = true
	c.RequestShutdown()
	alive, err := c.Iterate()
	require.NoError(t, err)
	require.False(t, alive)
}

// When a Perl CRM takes over, its view of the status is a few seconds old.
func TestMasterResignsWhenItsStatusHasSettled(t *testing.T) {
	f, c := following(t)
	f.managerLock = func() bool { return true }
	for range 100 {
		mustIterate(t, c)
	}
	f.guest("vm:2", "node1", ha.RequestStarted)
	mustIterate(t, c)
	require.Contains(t, f.manager.ServiceStatus, ha.SID("vm:2"))
	f.now = c.manager.file.changed + 2
	written := f.manager.Clone()
	c.RequestShutdown()
	f.taken()
	mustIterate(t, c)
	require.Equal(t, []string{
		"manager lock: yes", "update watchdog",
		"info: manager status has just changed, keeping the manager lock for 5 more seconds", "sleep until +5",
	}, f.taken())
	f.guest("vm:3", "node1", ha.RequestStarted)
	alive, err := c.Iterate()
	require.NoError(t, err)
	require.False(t, alive)
	require.Contains(t, f.taken(), "release manager lock: yes")
	require.Equal(t, written, f.manager, "it decides nothing any more")
}

// A standby CRM that was cut off could not see the other nodes, so it gives each of
// them the full fence delay.
func TestSlaveForgetsWhatItSawBeforeItWasCutOff(t *testing.T) {
	for name, cut := range map[string]func(f *fake, off bool){
		"without quorum": func(f *fake, off bool) { f.quorate = !off },
		"without a view": func(f *fake, off bool) { f.stale = off },
		"without the membership": func(f *fake, off bool) {
			f.fault = map[bool]func(int, string) (error, error){true: f.failing("Members")}[off]
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, c := following(t)
			cut(f, true)
			f.managerLock = func() bool { return false }
			mustIterate(t, c)
			f.now += 300
			cut(f, false)
			f.members["node3"] = false
			f.managerLock = func() bool { return true }
			f.agentLock = func(string) bool { return true }
			for end := f.now + 55; f.now < end; {
				mustIterate(t, c)
				require.NotEqual(t, ha.NodeFence, f.manager.NodeStatus["node3"])
				require.Equal(t, "node3", f.manager.ServiceStatus["vm:1"].Node)
			}
			require.Equal(t, ha.CRMMaster, c.State())
		})
	}
}

// If a former master takes over again, what it saw as master counts.
func TestSlaveThatWasMasterDoesNotGoByWhatItSawBefore(t *testing.T) {
	f, c := following(t)
	f.managerLock = func() bool { return true }
	for range 100 {
		mustIterate(t, c)
	}
	require.Equal(t, ha.CRMMaster, c.State())
	require.InDelta(t, int64(f.now), int64(c.seen["node3"]), 10)
}

func TestMasterTriesForTheLockOfADeadNodeEveryOtherSecond(t *testing.T) {
	f, c := following(t)
	f.managerLock = func() bool { return true }
	for range 3 {
		mustIterate(t, c)
	}
	f.members["node3"] = false
	var tries []ha.Instant
	f.agentLock = func(string) bool { tries = append(tries, f.now); return len(tries) == 20 }
	for len(tries) < 20 {
		mustIterate(t, c)
	}
	for i := 1; i < len(tries); i++ {
		require.LessOrEqual(t, tries[i].Sub(tries[i-1]), ha.Seconds(fencingRoundTime))
	}
	require.Equal(t, "node1", f.manager.ServiceStatus["vm:1"].Node, "and takes it over in the same round")
	f.taken()
	mustIterate(t, c)
	require.Contains(t, f.taken(), "sleep until +10")
}

// If an administrator or a time server sets the clock, this neither fences a
// node nor delays fencing, and the master does not sleep longer.
func TestStepOfTheWallClockChangesNothingButTimeStamps(t *testing.T) {
	for _, step := range []ha.Seconds{0, 3600, -3600, 1e9, -1e9} {
		f, c := following(t)
		f.managerLock = func() bool { return true }
		for range 3 {
			mustIterate(t, c)
		}
		f.wallStep = step
		mustIterate(t, c)
		require.Equal(t, ha.NodeOnline, f.manager.NodeStatus["node3"])
		died := f.now
		f.members["node3"] = false
		f.agentLock = func(string) bool { return f.now >= died+120 }
		mustIterate(t, c)
		f.wallStep = -step
		for f.manager.ServiceStatus["vm:1"].State != ha.Fence {
			mustIterate(t, c)
		}
		require.Equal(t, died-masterRoundTime+nodestate.FenceDelay+fencingRoundTime, f.now, "the fence delay since it was seen, and the pause after that round")
		for f.manager.ServiceStatus["vm:1"].Node == "node3" {
			mustIterate(t, c)
		}
		require.Equal(t, died+130, f.now)
		require.InDelta(t, int64(f.now.Add(-step)), int64(f.manager.Timestamp), 10, "the status has the wall clock")
	}
}

// A process that was stopped, or hung in a call, cannot know whether a node was
// offline in the meantime. A node that is offline now gets the full delay.
func TestSlaveThatStoodStillForgetsWhatItSaw(t *testing.T) {
	for name, hang := range map[string]func(f *fake, c *CRM){
		"trying for the lock": func(f *fake, c *CRM) {
			f.managerLock = func() bool { f.now += 100; f.members["node3"] = false; return true }
			mustIterate(t, c)
			f.managerLock = func() bool { return true }
		},
		"between rounds": func(f *fake, _ *CRM) {
			f.now += 100
			f.members["node3"] = false
			f.managerLock = func() bool { return true }
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, c := following(t)
			begin := f.now + 100
			hang(f, c)
			f.agentLock = func(string) bool { return true }
			for f.manager.ServiceStatus["vm:1"].Node == "node3" {
				mustIterate(t, c)
			}
			require.GreaterOrEqual(t, f.now, begin+60)
		})
	}
}

func TestFenceDelayOfLostNode(t *testing.T) {
	// A lock can expire too early if the clock of the node that measures its age is
	// set.
	t.Run("free lock is no evidence before the node can be dead", func(t *testing.T) {
		f, c := following(t)
		f.managerLock = func() bool { return true }
		f.agentLock = func(string) bool { return true }
		for range 3 {
			mustIterate(t, c)
		}
		died := f.now
		f.members["node3"] = false
		for f.manager.ServiceStatus["vm:1"].Node == "node3" {
			mustIterate(t, c)
		}
		require.InDelta(t, int64(died+fence.MinAbsence), int64(f.now), masterRoundTime)
		require.GreaterOrEqual(t, f.now.Sub(died)+masterRoundTime, ha.Seconds(fence.MinAbsence), "since it was seen last")
	})

	// The time offline does not count for a node that is back. But once the node
	// knows that it will be fenced, it lets its watchdog expire.
	t.Run("node that is back before it is fenced is fenced all the same", func(t *testing.T) {
		f, c := following(t)
		f.managerLock = func() bool { return true }
		free := ha.Instant(0)
		f.agentLock = func(string) bool { return free > 0 && f.now >= free }
		mustIterate(t, c)
		f.members["node3"] = false
		for f.manager.NodeStatus["node3"] != ha.NodeFence {
			mustIterate(t, c)
		}
		f.members["node3"] = true
		begin := f.now
		free = begin + 120
		for f.manager.ServiceStatus["vm:1"].State != ha.Started || f.manager.NodeStatus["node3"] == ha.NodeFence {
			mustIterate(t, c)
			require.Less(t, f.now, begin+140)
		}
	})
}

// Without work, the CRM polls rarely, because any new work causes an event.
func TestCRMLooksSeldomWithoutWork(t *testing.T) {
	f := newFake("n1", "n2")
	cfg := f.config()
	c := New(f, cfg)
	for range 10 {
		before := f.now
		alive, err := c.Iterate()
		require.NoError(t, err)
		require.True(t, alive)
		require.Equal(t, ha.CRMWaitForQuorum, c.State())
		require.Equal(t, ha.Seconds(10), f.now.Sub(before))
	}
}
